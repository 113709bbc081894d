// LevelDB's Env, with our own locks, tables and deletions, and Snappy.
#include "environment.h"

#include <algorithm>
#include <mutex>
#include <string>
#include <vector>

#include "index_tree.h"
#include "scheduler.h"
#include "table_file.h"
#include "table_parity.h"

#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-function"
#pragma GCC diagnostic ignored "-Wunused-parameter"

// clang-format off
#ifdef _WIN32
#include "../windows/system_env.h"
#else
#include "util/env_posix.cc"
#endif
// Snappy's config.h has these, but also names headers that some of our platforms lack.
#define HAVE_BUILTIN_CTZ 1
#define HAVE_BUILTIN_EXPECT 1
#include "snappy-sinksource.cc"
#include "snappy-stubs-internal.cc"
#include "snappy.cc"
// clang-format on

namespace themis::store {

namespace {

#ifdef _WIN32
// A process may have 2^24 handles.
intptr_t table_descriptors_max() { return 1 << 20; }
#else
leveldb::Env& new_system_env() { return *new leveldb::PosixEnv; }

// A fifth of the process's descriptors.
intptr_t table_descriptors_max() { return leveldb::MaxOpenFiles(); }
#endif

bool has_ending(const std::string& name, const char (&ending)[5]) {
  return name.size() >= 4 && name.compare(name.size() - 4, 4, ending) == 0;
}

#ifdef THEMIS_LINUX
leveldb::Status failure(const std::string& name) {
  return leveldb::Status::SystemError(name, errno);
}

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

  // LevelDB requests a deletion again as long as it finds the file.
  bool has(const std::string& name) {
    const std::lock_guard<std::mutex> lock(mutex_);
    return std::count(names_.begin(), names_.end(), name) > 0;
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

// Each of LevelDB's environments has one thread.
leveldb::Env& flushing_thread() {
  static auto& env = new_system_env();
  return env;
}

class Environment : public FolderEnvironment {
 public:
  explicit Environment(std::shared_ptr<leveldb::Cache> nodes)
      : FolderEnvironment(leveldb::Env::Default()), nodes_(std::move(nodes)) {}

  void Schedule(void (*run)(void*), void* db) override { scheduler_.schedule(run, db); }
  void hurry() override { scheduler_.hurry(); }
  void begin_compactions() override { scheduler_.begin(); }
  void hold_compactions() override { scheduler_.hold(); }

  // Tables are large, and their names are never reused (patch 37). The name of a MANIFEST that
  // could not be written is reused by the next attempt.
  leveldb::Status DeleteFile(const std::string& name) override {
    if (!has_ending(name, ".ldb")) return EnvWrapper::DeleteFile(name);
    nodes_.erase(name);
    uint64_t bytes = 0;
    if (!deletions().has(name) && GetFileSize(name, &bytes).ok()) replaced_bytes += bytes;
    deletions().add(name);
    return leveldb::Status::OK();
  }

  leveldb::Status NewRandomAccessFile(const std::string& name,
                                      leveldb::RandomAccessFile** file) override {
    static const intptr_t descriptors_max = table_descriptors_max();
    return open_table_file(name, repairs, nodes_, descriptors_max, file);
  }

  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    if (has_ending(name, ".ldb")) return create_table_file(name, file);
    // A new log means a full memtable.
    if (has_ending(name, ".log")) scheduler_.hurry();
    return EnvWrapper::NewWritableFile(name, file);
  }

#ifdef THEMIS_LINUX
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
    const bool is_held = errno == EAGAIN || errno == EACCES;
    const leveldb::Status refused = is_held ? leveldb::Status::Locked(name) : failure(name);
    close(descriptor);
    return refused;
  }

  leveldb::Status UnlockFile(leveldb::FileLock* lock) override {
    const std::unique_ptr<OpenFileLock> locked(static_cast<OpenFileLock*>(lock));
    close(locked->descriptor);
    return leveldb::Status::OK();
  }
#endif

 private:
  const NodeCache nodes_;
  Scheduler scheduler_{flushing_thread()};
};

}  // namespace

void end_deletions() { deletions().end(); }

std::unique_ptr<FolderEnvironment> new_environment(std::shared_ptr<leveldb::Cache> nodes) {
  return std::unique_ptr<FolderEnvironment>(new Environment(std::move(nodes)));
}

}  // namespace themis::store
