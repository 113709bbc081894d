// A LevelDB folder for all threads of a process, and reads of it that fill one piece of memory.
// Plain C++: binding/level.cc is the glue. Entries are contiguous, integers little-endian:
//
//   bytes of the key (u32) | of the value (u32, kNone for none) | key | value
//
// The last entry of a range is followed by kNone twice.
#pragma once

#include "leveldb.h"

#include <cstdint>
#include <memory>
#include <string>

namespace themis::store {

inline constexpr uint32_t kNone = UINT32_MAX;
inline constexpr size_t kHeaderBytes = 8;

inline void append_header(std::string& bytes, uint32_t key_bytes, uint32_t value_bytes) {
  const uint32_t header[] = {key_bytes, value_bytes};
  bytes.append(reinterpret_cast<const char*>(header), sizeof header);
}

inline void append_entry(std::string& bytes, leveldb::Slice key, leveldb::Slice value) {
  append_header(bytes, static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size()));
  bytes.append(key.data(), key.size());
  bytes.append(value.data(), value.size());
}

// Iterates over entries, checking their lengths.
class Entries {
 public:
  explicit Entries(leveldb::Slice bytes) : at_(bytes.data()), left_(bytes.size()) {}

  bool next() {
    if (left_ < kHeaderBytes) return false;
    const uint32_t key_bytes = leveldb::DecodeFixed32(at_);
    const uint32_t value_bytes = leveldb::DecodeFixed32(at_ + 4);
    has_value = value_bytes != kNone;
    const size_t bytes = kHeaderBytes + size_t{key_bytes} + (has_value ? value_bytes : 0);
    if (left_ < bytes) return false;
    key = leveldb::Slice(at_ + kHeaderBytes, key_bytes);
    value = leveldb::Slice(at_ + kHeaderBytes + key_bytes, has_value ? value_bytes : 0);
    at_ += bytes;
    left_ -= bytes;
    return true;
  }

  leveldb::Status status() const {
    if (left_ == 0) return leveldb::Status::OK();
    return leveldb::Status::InvalidArgument("an entry ends too late");
  }

  leveldb::Slice key, value;
  bool has_value = false;

 private:
  const char* at_;
  size_t left_;
};

// Those of the first user of a folder apply.
struct Settings {
  size_t cache;  // shared by all folders; the first one's value applies
  size_t write_buffer;
  size_t file;
  bool compresses;
  size_t index_cache;  // for index trees; shared like `cache`
  int open_files;      // LevelDB's max_open_files
  size_t least_file = 0;  // see table_bytes in levels.h
};

struct DeletionStep;
struct Folder;
struct View;

// One of the users of an open folder. The first opens it, the last flushes and closes it.
class Store {
 public:
  static leveldb::Status open(const std::string& path, const Settings& settings,
                              std::shared_ptr<Store>& result);
  ~Store();

  leveldb::DB& db() const;
  const std::string& path() const;
  // Tables that reads and compactions have repaired since the folder was opened.
  uint32_t repairs() const;
  // Bytes of the tables that compactions have replaced since then.
  uint64_t replaced_bytes() const;

  // Entries, in the order of the writes; those without a value delete their key.
  leveldb::Status write(leveldb::Slice entries) const;
  // Its deletions are not offered to deletions.h.
  leveldb::Status write_batch(leveldb::WriteBatch& batch) const;
  // Tables at level 0: the measure of how far compaction lags.
  uint64_t unmerged_tables() const;
  // Whether a write begins no compaction, and none lags.
  bool has_room() const;
  // Ends the delay of compactions after the open (scheduler.h), for a caller that waits for them.
  void begin_compactions() const;
  // See Scheduler::hold. Also abandons the running compaction.
  void hold_compactions() const;
  // Compacts the key range, dropping versions that no snapshot sees.
  void compact(const leveldb::Slice& from, const leveldb::Slice& to) const;
  // Takes the next step of deletions.h.
  leveldb::Status compact_deletions(DeletionStep& step) const;
  // Defers the destruction to the next thread that reads or writes here: it may take LevelDB's
  // lock.
  void leave(std::shared_ptr<const void> what) const;
  // The same for memtables and tables of the reader, which keep files in place. Until a thread
  // has released them, all reads go to threads.
  void leave_parts(std::shared_ptr<const void> parts) const;
  bool has_parts_left() const;
  // Destroys what was left; not on the event loop.
  void end_left() const;
  // `keys` are entries without values; the answer has an entry with an empty key for each.
  leveldb::Status read(const leveldb::Snapshot* at, const std::string& keys,
                       std::string& answer) const;

 private:
  friend class Snapshot;
  explicit Store(std::shared_ptr<Folder> folder) : folder_(std::move(folder)) {}
  const std::shared_ptr<Folder> folder_;
};

// The store as of the latest write. Created and released without LevelDB's lock, which a thread
// holds while it deletes files: the event loop must not wait for it.
class Snapshot {
 public:
  explicit Snapshot(std::shared_ptr<Store> store);
  ~Snapshot();
  Snapshot(const Snapshot&) = delete;
  void operator=(const Snapshot&) = delete;

  const leveldb::Snapshot* at() const;
  const Store& store() const { return *store_; }

 private:
  const std::shared_ptr<Store> store_;
  std::shared_ptr<const View> view_;
};

struct Range {
  std::string from;
  std::string to;  // not in the range
  bool has_end;
  bool is_reverse;

  // Narrows the range to the keys that were not returned yet, of which `key` is the next.
  void continue_at(leveldb::Slice key);
};

// Reads a range piece by piece, one call at a time.
class Scan {
 public:
  Scan(std::shared_ptr<Snapshot> snapshot, Range range)
      : snapshot_(std::move(snapshot)), range_(std::move(range)) {}
  ~Scan();

  // Appends entries until there are `count` or `bytes` are exceeded, and the end of the range. A
  // call that failed may be repeated.
  leveldb::Status next(size_t count, size_t bytes, bool has_values, std::string& answer);
  // The part of the range that no call has returned yet.
  const Range& rest() const { return range_; }
  uint64_t passed_entries() const { return passed_entries_; }

 private:
  void seek(bool fills_cache);
  bool is_inside() const;

  const std::shared_ptr<Snapshot> snapshot_;
  Range range_;
  std::shared_ptr<leveldb::Iterator> iterator_;
  bool has_ended_ = false;
  uint64_t passed_entries_ = 0;
};

}  // namespace themis::store
