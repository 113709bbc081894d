// Logs, the MANIFEST, the lock and the background thread. leveldb/table_file.cc has the tables.
#include "../leveldb/leveldb.h"

#ifdef _WIN32
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

#include "../leveldb/table_parity.h"
#include "system_env.h"

namespace themis::store {

using leveldb::Slice;
using leveldb::Status;

namespace {

Status status_of(bool has_succeeded, const std::string& name) {
  return has_succeeded ? Status::OK() : Status::SystemError(name, errno);
}

class Reader : public leveldb::SequentialFile {
 public:
  Reader(const std::string& name, int descriptor) : name_(name), descriptor_(descriptor) {}
  ~Reader() override { close(descriptor_); }

  Status Read(size_t length, Slice* result, char* scratch) override {
    const ssize_t read = read_at(descriptor_, scratch, length, offset_);
    *result = Slice(scratch, read < 0 ? 0 : static_cast<size_t>(read));
    offset_ += result->size();
    return status_of(read >= 0, name_);
  }
  Status Skip(uint64_t length) override {
    offset_ += length;
    return Status::OK();
  }

 private:
  const std::string name_;
  const int descriptor_;
  uint64_t offset_ = 0;
};

// LevelDB calls Flush after every record, which bounds the buffer.
class Writer : public leveldb::WritableFile {
 public:
  Writer(const std::string& name, int descriptor) : name_(name), descriptor_(descriptor) {}
  ~Writer() override { Close(); }

  Status Append(const Slice& bytes) override {
    buffer_.append(bytes.data(), bytes.size());
    return Status::OK();
  }
  Status Flush() override {
    const bool is_written = write_at(descriptor_, buffer_.data(), buffer_.size(), offset_);
    if (is_written) offset_ += buffer_.size();
    buffer_.clear();
    return status_of(is_written, name_);
  }
  // The tables that a MANIFEST lists must have durable names first.
  Status Sync() override {
    const size_t slash = name_.rfind('/');
    const bool is_manifest = Slice(name_.c_str() + slash + 1).starts_with("MANIFEST");
    if (is_manifest && sync_folder(name_.substr(0, slash)) != 0) return status_of(false, name_);
    const Status status = Flush();
    return status.ok() ? status_of(fsync(descriptor_) == 0, name_) : status;
  }
  Status Close() override {
    if (descriptor_ < 0) return Status::OK();
    const Status status = Flush();
    const bool is_closed = close(descriptor_) == 0;
    descriptor_ = -1;
    return status.ok() ? status_of(is_closed, name_) : status;
  }

 private:
  const std::string name_;
  int descriptor_;
  std::string buffer_;
  uint64_t offset_ = 0;
};

struct OpenFileLock : leveldb::FileLock {
  explicit OpenFileLock(int file) : descriptor(file) {}
  const int descriptor;
};

class SystemEnv : public leveldb::Env {
 public:
  Status NewSequentialFile(const std::string& name, leveldb::SequentialFile** file) override {
    const int descriptor = open(name.c_str(), O_RDONLY);
    *file = descriptor < 0 ? nullptr : new Reader(name, descriptor);
    return status_of(descriptor >= 0, name);
  }
  Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    const int descriptor = open(name.c_str(), O_WRONLY | O_CREAT | O_TRUNC);
    *file = descriptor < 0 ? nullptr : new Writer(name, descriptor);
    return status_of(descriptor >= 0, name);
  }
  bool FileExists(const std::string& name) override { return access(name.c_str(), F_OK) == 0; }
  Status GetChildren(const std::string& folder, std::vector<std::string>* names) override {
    names->clear();
    return status_of(list_folder(folder, *names) == 0, folder);
  }
  Status DeleteFile(const std::string& name) override {
    return status_of(unlink(name.c_str()) == 0, name);
  }
  Status CreateDir(const std::string& name) override {
    return status_of(mkdir(name.c_str()) == 0, name);
  }
  Status DeleteDir(const std::string& name) override {
    return status_of(rmdir(name.c_str()) == 0, name);
  }
  // By a handle: the length in a folder's entry lags while the file is open, or has other names.
  Status GetFileSize(const std::string& name, uint64_t* bytes) override {
    const int descriptor = open(name.c_str(), O_RDONLY);
    const off_t end = descriptor < 0 ? -1 : lseek(descriptor, 0, SEEK_END);
    const Status status = status_of(end >= 0, name);
    if (descriptor >= 0) close(descriptor);
    *bytes = end < 0 ? 0 : static_cast<uint64_t>(end);
    return status;
  }
  Status RenameFile(const std::string& from, const std::string& to) override {
    return status_of(rename(from.c_str(), to.c_str()) == 0, from);
  }

  // classic-level locks in the same way, so each keeps the other out.
  Status LockFile(const std::string& name, leveldb::FileLock** lock) override {
    const int descriptor = open(name.c_str(), O_RDWR | O_CREAT | kExclusive);
    *lock = descriptor < 0 ? nullptr : new OpenFileLock(descriptor);
    if (descriptor >= 0) return Status::OK();
    return errno == EBUSY ? Status::Locked(name) : status_of(false, name);
  }
  Status UnlockFile(leveldb::FileLock* lock) override {
    const std::unique_ptr<OpenFileLock> locked(static_cast<OpenFileLock*>(lock));
    close(locked->descriptor);
    return Status::OK();
  }

  void Schedule(void (*run)(void*), void* argument) override {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (!has_thread_) StartThread([](void* env) { static_cast<SystemEnv*>(env)->work(); }, this);
    has_thread_ = true;
    jobs_.push_back({run, argument});
    has_jobs_.notify_one();
  }
  void StartThread(void (*run)(void*), void* argument) override {
    std::thread(run, argument).detach();
  }
  uint64_t NowMicros() override {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  }
  void SleepForMicroseconds(int microseconds) override {
    std::this_thread::sleep_for(std::chrono::microseconds(microseconds));
  }

  // The Env of a folder opens its tables, and LevelDB works without its file LOG.
  Status NewRandomAccessFile(const std::string& name, leveldb::RandomAccessFile**) override {
    return Status::NotSupported(name);
  }
  Status NewLogger(const std::string& name, leveldb::Logger**) override {
    return Status::NotSupported(name);
  }
  Status GetTestDirectory(std::string*) override { return Status::NotSupported("test directory"); }

 private:
  struct Job {
    void (*run)(void*);
    void* argument;
  };

  void work() {
    for (;;) {
      std::unique_lock<std::mutex> lock(mutex_);
      has_jobs_.wait(lock, [this] { return !jobs_.empty(); });
      const Job job = jobs_.front();
      jobs_.pop_front();
      lock.unlock();
      job.run(job.argument);
    }
  }

  std::mutex mutex_;
  std::condition_variable has_jobs_;
  std::deque<Job> jobs_;
  bool has_thread_ = false;
};

}  // namespace

leveldb::Env& new_system_env() { return *new SystemEnv; }

}  // namespace themis::store

leveldb::Env* leveldb::Env::Default() {
  static Env& env = themis::store::new_system_env();
  return &env;
}
#endif
