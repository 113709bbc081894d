// LevelDB's Env, with our own locks and reads, and Snappy: tables of other programs may be
// compressed.
#include "environment.h"

#ifdef THEMIS_LEVELDB
#include <sys/syscall.h>
#include <sys/uio.h>

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-function"
#pragma GCC diagnostic ignored "-Wunused-parameter"

// clang-format off
#include "util/env_posix.cc"
#include "snappy-sinksource.cc"
#include "snappy-stubs-internal.cc"
#include "snappy.cc"
// clang-format on

namespace themis::store {

namespace {

leveldb::Status failure(const std::string& name) {
  return leveldb::Status::IOError(name, strerror(errno));
}

thread_local bool may_wait = true;
thread_local bool has_failed = false;

leveldb::Status would_wait() {
  has_failed = true;
  return leveldb::Status::IOError("would wait");
}

// Whether all bytes were in the page cache. Some file systems, and other systems, cannot tell.
bool read_cached(int descriptor, uint64_t offset, size_t length, char* target) {
#if defined(RWF_NOWAIT) && defined(__LP64__)
  iovec part = {target, length};
  // Older C libraries have no preadv2.
  const long read = syscall(SYS_preadv2, descriptor, &part, 1, offset, 0, RWF_NOWAIT);
  return read == static_cast<long>(length);
#else
  return false;
#endif
}

int open_table(const std::string& name) { return open(name.c_str(), O_RDONLY | O_CLOEXEC); }

// Reads a table with system calls. LevelDB maps tables into memory: a sector that cannot be read
// would end the process, and the kernel would fetch 128 KiB around every block.
class TableFile : public leveldb::RandomAccessFile {
 public:
  TableFile(const std::string& name, int descriptor)
      : name_(name), descriptor_(kept().Acquire() ? descriptor : -1) {
    if (descriptor_ < 0) close(descriptor);
  }
  ~TableFile() override {
    if (descriptor_ < 0) return;
    close(descriptor_);
    kept().Release();
  }

  leveldb::Status Read(uint64_t offset, size_t length, leveldb::Slice* result,
                       char* scratch) const override {
    if (!may_wait) {
      if (has_failed || descriptor_ < 0 || length > kPeekedBytesMax) return would_wait();
      if (!read_cached(descriptor_, offset, length, scratch)) return would_wait();
      *result = leveldb::Slice(scratch, length);
      return leveldb::Status::OK();
    }
    if (descriptor_ >= 0) return read(descriptor_, offset, length, result, scratch);
    const int descriptor = open_table(name_);
    if (descriptor < 0) return failure(name_);
    const leveldb::Status status = read(descriptor, offset, length, result, scratch);
    close(descriptor);
    return status;
  }

 private:
  // Descriptors that tables of all stores may keep: a fifth of the process's. Other tables are
  // opened for each read.
  static leveldb::Limiter& kept() {
    static auto& limiter = *new leveldb::Limiter(leveldb::MaxOpenFiles());
    return limiter;
  }

  leveldb::Status read(int descriptor, uint64_t offset, size_t length, leveldb::Slice* result,
                       char* scratch) const {
    size_t done = 0;
    while (done < length) {
      const off_t at = static_cast<off_t>(offset + done);
      const ssize_t read = pread(descriptor, scratch + done, length - done, at);
      if (read == 0) break;
      if (read > 0) {
        done += static_cast<size_t>(read);
      } else if (errno != EINTR) {
        return failure(name_);
      }
    }
    *result = leveldb::Slice(scratch, done);
    return leveldb::Status::OK();
  }

  const std::string name_;
  const int descriptor_;
};

#ifdef __linux__
struct OpenFileLock : leveldb::FileLock {
  explicit OpenFileLock(int file) : descriptor(file) {}
  const int descriptor;
};
#endif

// Deletes files in LevelDB's background thread. LevelDB requests deletions under the lock that
// reads also take, and one deletion can take 15 ms.
class Deletions {
 public:
  void add(const std::string& name) {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      names_.push_back(name);
    }
    leveldb::Env::Default()->Schedule(
        [](void* deletions) { static_cast<Deletions*>(deletions)->end(); }, this);
  }

  // When it returns, everything that was added is deleted.
  void end() {
    const std::lock_guard<std::mutex> deleting(deleting_);
    std::vector<std::string> names;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      names.swap(names_);
    }
    for (const std::string& name : names) unlink(name.c_str());
  }

 private:
  std::mutex deleting_;
  std::mutex mutex_;
  std::vector<std::string> names_;
};

Deletions& deletions() {
  static auto& all = *new Deletions;
  return all;
}

class Environment : public leveldb::EnvWrapper {
 public:
  Environment() : EnvWrapper(leveldb::Env::Default()) {}

  // Tables and logs are large, and their names are never reused. The name of a MANIFEST that could
  // not be written is reused by the next attempt.
  leveldb::Status DeleteFile(const std::string& name) override {
    const std::string ending = name.substr(name.size() < 4 ? 0 : name.size() - 4);
    if (ending != ".ldb" && ending != ".log") return EnvWrapper::DeleteFile(name);
    deletions().add(name);
    return leveldb::Status::OK();
  }

  leveldb::Status NewRandomAccessFile(const std::string& name,
                                      leveldb::RandomAccessFile** file) override {
    if (!may_wait) return would_wait();
    const int descriptor = open_table(name);
    if (descriptor < 0) return failure(name);
    *file = new TableFile(name, descriptor);
    return leveldb::Status::OK();
  }

#ifdef __linux__
  // A lock of the open file also keeps out another copy of LevelDB in this process, such as
  // classic-level's: the usual lock is one of the process.
  leveldb::Status LockFile(const std::string& name, leveldb::FileLock** lock) override {
    const int descriptor = open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (descriptor < 0) return failure(name);
    struct flock whole = {};
    whole.l_type = F_WRLCK;
    whole.l_whence = SEEK_SET;
    // Some sandboxes have the usual lock only.
    if (fcntl(descriptor, F_OFD_SETLK, &whole) == 0 ||
        (errno == EINVAL && fcntl(descriptor, F_SETLK, &whole) == 0)) {
      *lock = new OpenFileLock(descriptor);
      return leveldb::Status::OK();
    }
    const leveldb::Status refused = failure("lock " + name);
    close(descriptor);
    return refused;
  }

  leveldb::Status UnlockFile(leveldb::FileLock* lock) override {
    const std::unique_ptr<OpenFileLock> locked(static_cast<OpenFileLock*>(lock));
    close(locked->descriptor);
    return leveldb::Status::OK();
  }
#endif
};

}  // namespace

WithoutWaiting::WithoutWaiting() { may_wait = has_failed = false; }
WithoutWaiting::~WithoutWaiting() { may_wait = true; }
bool WithoutWaiting::is_on() { return !may_wait; }
bool WithoutWaiting::has_given_up() { return has_failed; }

void end_deletions() { deletions().end(); }

leveldb::Env* environment() {
  // Never destroyed: at the end of the process other threads may still run.
  static Environment* const env = new Environment;
  return env;
}

}  // namespace themis::store
#endif
