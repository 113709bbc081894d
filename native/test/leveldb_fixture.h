// Shared by the tests of our LevelDB: named cases, folders with chosen tables, and faults.
// A program runs the case that its argument names, or all.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <condition_variable>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "../leveldb/environment.h"
#include "../leveldb/internals.h"
#include "../leveldb/order.h"
#include "db/filename.h"
#include "db/log_writer.h"
#include "leveldb/table_builder.h"
#include "util/mutexlock.h"

namespace themis::test {

using leveldb::Slice;
using leveldb::Status;

inline std::map<std::string, void (*)()> cases;

#define CASE(name)                                                          \
  void name();                                                              \
  const bool name##_is_known = themis::test::cases.emplace(#name, name).second; \
  void name()

#define CHECK(condition)                                                      \
  do {                                                                        \
    if (condition) break;                                                     \
    std::fprintf(stderr, "FAIL %s:%d: %s\n", __FILE__, __LINE__, #condition); \
    _exit(1);                                                                 \
  } while (false)

inline int run_cases(int count, char** arguments) {
  // Only against a deadlock: a sanitizer on a busy host takes minutes.
  constexpr unsigned kSecondsMax = 600;
  if (count > 1) CHECK(cases.count(arguments[1]) == 1);
  for (const auto& [name, run] : cases) {
    if (count > 1 && name != arguments[1]) continue;
    alarm(kSecondsMax);
    std::fprintf(stderr, "%s\n", name.c_str());
    run();
  }
  return 0;
}

inline bool contains(const std::string& text, const char* part) {
  return text.find(part) != std::string::npos;
}

// Answers F_FULLFSYNC, which the tests' build defines as if this were a system of Apple.
inline std::function<int(int descriptor)> on_full_sync;

// The addon's Env. Each call that writes asks `fault` first, which may fail it or wait.
class FaultyEnv : public leveldb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;

  // `call` is create, append, sync, close or rename.
  std::function<Status(const std::string& call, const std::string& name)> fault;
  std::atomic<int> sleeps{0};
  // Appended to tables, without their parity.
  std::atomic<uint64_t> table_bytes{0};

  Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    Status status = ask("create", name);
    if (status.ok()) status = target()->NewWritableFile(name, file);
    if (status.ok()) *file = new File(*this, name, *file);
    return status;
  }
  Status RenameFile(const std::string& from, const std::string& to) override {
    const Status status = ask("rename", to);
    return status.ok() ? target()->RenameFile(from, to) : status;
  }
  void SleepForMicroseconds(int) override { sleeps += 1; }

  void Schedule(void (*run)(void*), void* db) override {
    const std::lock_guard<std::mutex> lock(mutex_);
    jobs_ += 1;
    threads_.emplace_back([this, run, db] {
      std::unique_lock<std::mutex> lock(mutex_);
      changed_.wait(lock, [this] { return !is_held_; });
      lock.unlock();
      run(db);
      lock.lock();
      jobs_ -= 1;
      changed_.notify_all();
    });
  }
  // No background work begins until `settle`.
  void hold() {
    const std::lock_guard<std::mutex> lock(mutex_);
    is_held_ = true;
  }
  // Returns when no background work is left.
  void settle() {
    std::unique_lock<std::mutex> lock(mutex_);
    is_held_ = false;
    changed_.notify_all();
    changed_.wait(lock, [this] { return jobs_ == 0; });
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

 private:
  struct File : leveldb::WritableFile {
    File(FaultyEnv& env, const std::string& name, leveldb::WritableFile* file)
        : env(env), name(name), file(file) {}
    Status Append(const Slice& bytes) override {
      const Status status = env.ask("append", name);
      if (contains(name, ".ldb")) env.table_bytes += bytes.size();
      return status.ok() ? file->Append(bytes) : status;
    }
    Status Flush() override { return file->Flush(); }
    Status Sync() override {
      const Status status = env.ask("sync", name);
      return status.ok() ? file->Sync() : status;
    }
    Status Close() override {
      const Status status = env.ask("close", name);
      return status.ok() ? file->Close() : status;
    }
    FaultyEnv& env;
    const std::string name;
    const std::unique_ptr<leveldb::WritableFile> file;
  };

  Status ask(const char* call, const std::string& name) {
    return fault ? fault(call, name) : Status::OK();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::thread> threads_;
  int jobs_ = 0;
  bool is_held_ = false;
};

// An empty value stands for a deletion.
struct Entry {
  std::string key;
  leveldb::SequenceNumber sequence;
  std::string value;
};

struct Table {
  int level;
  std::vector<Entry> entries;
};

// A temporary folder and its LevelDB.
class Fixture {
 public:
  Fixture() {
    CHECK(mkdtemp(path.data()) != nullptr);
    options.env = &env;
    options.create_if_missing = true;
    options.paranoid_checks = true;
    options.compression = leveldb::kNoCompression;
  }
  ~Fixture() {
    close();
    std::filesystem::remove_all(path);
  }

  // Makes a folder of exactly these tables, numbered from 2 on. Returns their sizes.
  std::vector<uint64_t> lay_out(const std::vector<Table>& tables) {
    leveldb::VersionEdit edit;
    std::vector<uint64_t> sizes;
    for (const Table& table : tables) sizes.push_back(write_table(2 + sizes.size(), table, edit));
    edit.SetLogNumber(0);
    edit.SetNextFile(2 + tables.size());
    edit.SetLastSequence(1'000'000);
    // Otherwise a get would read all levels, and hide a compaction that breaks their order.
    store::add_order_mark(edit, 1, {store::kWhollyOrdered});
    std::string record;
    edit.EncodeTo(&record);
    const auto file = create(leveldb::DescriptorFileName(path, 1));
    CHECK(leveldb::log::Writer(file.get()).AddRecord(record).ok());
    CHECK(leveldb::SetCurrentFile(&env, path, 1).ok());
    return sizes;
  }

  void open() {
    leveldb::DB* opened = nullptr;
    CHECK(leveldb::DB::Open(options, path, &opened).ok());
    db.reset(static_cast<leveldb::DBImpl*>(opened));
  }
  void close() {
    env.settle();
    db.reset();
    store::end_deletions();
  }

  Status put(const std::string& key, const std::string& value) { return db->Put({}, key, value); }
  // The value, "" for none, or the error.
  std::string get(const std::string& key, const leveldb::Snapshot* at = nullptr) {
    std::string value;
    leveldb::StringValueSink sink(&value);
    leveldb::ReadOptions reading;
    reading.verify_checksums = true;
    reading.snapshot = at;
    const Status status = db->Get(reading, key, &sink);
    return status.ok() || status.IsNotFound() ? value : status.ToString();
  }
  void compact(int level, Slice from, Slice to) { db->TEST_CompactRange(level, &from, &to); }

  std::vector<leveldb::FileMetaData> tables_at(int level) {
    const leveldb::MutexLock locked(&store::Internals::lock(*db));
    std::vector<leveldb::FileMetaData*> files;
    leveldb::Version& current = *store::Internals::versions(*db).current();
    current.GetOverlappingInputs(level, nullptr, nullptr, &files);
    std::vector<leveldb::FileMetaData> copies;
    for (const leveldb::FileMetaData* file : files) copies.push_back(*file);
    return copies;
  }
  std::string table_path(uint64_t number) const { return leveldb::TableFileName(path, number); }

  std::string path = std::filesystem::temp_directory_path() / "themis-leveldb-XXXXXX";
  const std::shared_ptr<leveldb::Cache> nodes{leveldb::NewLRUCache(64 * 1024)};
  const std::unique_ptr<store::FolderEnvironment> own = store::new_environment(nodes);
  FaultyEnv env{own.get()};
  leveldb::Options options;
  std::unique_ptr<leveldb::DBImpl> db;

 private:
  std::unique_ptr<leveldb::WritableFile> create(const std::string& name) {
    leveldb::WritableFile* file = nullptr;
    CHECK(env.NewWritableFile(name, &file).ok());
    return std::unique_ptr<leveldb::WritableFile>(file);
  }

  uint64_t write_table(uint64_t number, const Table& table, leveldb::VersionEdit& edit) {
    const auto key_of = [](const Entry& entry) {
      const auto type = entry.value.empty() ? leveldb::kTypeDeletion : leveldb::kTypeValue;
      return leveldb::InternalKey(entry.key, entry.sequence, type);
    };
    const leveldb::InternalKeyComparator order(leveldb::BytewiseComparator());
    leveldb::Options building = options;
    building.comparator = &order;
    const auto file = create(table_path(number));
    leveldb::TableBuilder builder(building, file.get());
    builder.SetTableNumber(number);
    for (const Entry& entry : table.entries) builder.Add(key_of(entry).Encode(), entry.value);
    CHECK(builder.Finish().ok() && file->Sync().ok());
    edit.AddFile(table.level, number, builder.FileSize(), key_of(table.entries.front()),
                 key_of(table.entries.back()));
    return builder.FileSize();
  }
};

inline void flip_byte(const std::string& path, uint64_t offset) {
  const int descriptor = ::open(path.c_str(), O_RDWR);
  char byte = 0;
  CHECK(pread(descriptor, &byte, 1, static_cast<off_t>(offset)) == 1);
  byte ^= 0x40;
  CHECK(pwrite(descriptor, &byte, 1, static_cast<off_t>(offset)) == 1);
  ::close(descriptor);
}

}  // namespace themis::test

// The linker sends the calls of fcntl here (CMakeLists.txt).
extern "C" int __real_fcntl64(int descriptor, int command, ...);
extern "C" int __wrap_fcntl64(int descriptor, int command, void* argument) {
  using themis::test::on_full_sync;
  if (command == F_FULLFSYNC) return on_full_sync ? on_full_sync(descriptor) : 0;
  return __real_fcntl64(descriptor, command, argument);
}
