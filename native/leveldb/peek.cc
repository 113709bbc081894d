// LevelDB's public reads take its lock twice, so these repeat DBImpl::Get and DBIter on its parts.
#include "peek.h"

#include "internals.h"
#include "table_file.h"

#ifdef THEMIS_LEVELDB
#include <algorithm>
#include <cstring>
#include <vector>

#include "util/coding.h"

namespace themis::store {

using leveldb::Slice;

namespace {

// The sequence number and type that follow the user's key.
constexpr size_t kTagBytes = 8;

// Entries that a scan passes over, deleted and replaced ones included, before it gives up. The
// cache of ranges keeps what a thread then reads, so the head of a queue is not searched each time.
size_t steps_for(size_t count) { return std::min<size_t>(4096, 128 + 4 * count); }

// Caching a block costs a quarter of reading it, and the cache of values answers the next get of
// the same key. So one of several gets adds its block: blocks that are read often still get there.
leveldb::ReadOptions options_of_get() {
  constexpr unsigned kGetsPerCachedBlock = 16;
  static thread_local unsigned gets = 0;
  leveldb::ReadOptions options = Store::options();
  options.fill_cache = ++gets % kGetsPerCachedBlock == 0;
  return options;
}

// The memtables and tables of one moment. All methods but the first need LevelDB's lock.
struct Parts {
  leveldb::SequenceNumber sequence;
  MemTable* memtable;
  MemTable* full_memtable;  // may be null
  leveldb::Version* tables;

  static Parts of(DBImpl& db) {
    const leveldb::VersionSet& versions = Internals::versions(db);
    return {versions.LastSequence(), Internals::memtable(db), Internals::full_memtable(db),
            versions.current()};
  }
  bool is_same(const Parts& other) const {
    return memtable == other.memtable && full_memtable == other.full_memtable &&
           tables == other.tables;
  }
  void hold() const {
    memtable->Ref();
    if (full_memtable != nullptr) full_memtable->Ref();
    tables->Ref();
  }
  void release() const {
    memtable->Unref();
    if (full_memtable != nullptr) full_memtable->Unref();
    tables->Unref();
  }
};

struct LateRelease {
  ~LateRelease() {
    Internals::lock(db).Lock();
    parts.release();
    Internals::lock(db).Unlock();
  }
  DBImpl& db;
  const Parts parts;
};

// Holds the parts for one read, if LevelDB's lock is free.
class Held {
 public:
  explicit Held(const Store& store) : store_(store), db_(static_cast<DBImpl&>(store.db())) {
    if (store.has_parts_left() || !Internals::lock(db_).TryLock()) return;
    parts = Parts::of(db_);
    parts.hold();
    Internals::lock(db_).Unlock();
  }

  // The last holder of a memtable frees it, which takes milliseconds: that is left to a thread.
  ~Held() {
    if (!is_held()) return;
    if (Internals::lock(db_).TryLock()) {
      const bool is_current = parts.is_same(Parts::of(db_));
      if (is_current) parts.release();
      Internals::lock(db_).Unlock();
      if (is_current) return;
    }
    store_.leave_parts(std::shared_ptr<const void>(new LateRelease{db_, parts}));
  }

  bool is_held() const { return parts.tables != nullptr; }

  Parts parts = {};

 private:
  const Store& store_;
  DBImpl& db_;
  const WithoutWaiting without_waiting_;
};

// InternalKeyComparator over bytewise keys, without its virtual calls.
bool precedes(Slice one, Slice other) {
  const int order = leveldb::ExtractUserKey(one).compare(leveldb::ExtractUserKey(other));
  if (order != 0) return order < 0;
  return leveldb::DecodeFixed64(one.data() + one.size() - kTagBytes) >
         leveldb::DecodeFixed64(other.data() + other.size() - kTagBytes);
}

// The entries of all parts from one end of a range on. LevelDB's MergingIterator compares all parts
// at each step, and seeks each twice to go backwards. Here the parts stay sorted by their next key,
// and as neighbours mostly lie in one table, a step takes one comparison.
class Merged {
 public:
  Merged(const Parts& parts, const Range& range) : is_reverse_(range.is_reverse) {
    all_.push_back(parts.memtable->NewIterator());
    if (parts.full_memtable != nullptr) all_.push_back(parts.full_memtable->NewIterator());
    parts.tables->AddIterators(Store::options(), &all_);
    const std::string& bound = is_reverse_ ? range.to : range.from;
    const leveldb::LookupKey start(bound, leveldb::kMaxSequenceNumber);
    const bool has_start = !is_reverse_ || range.has_end;
    heads_.reserve(all_.size());
    for (leveldb::Iterator* part : all_) {
      if (has_start) part->Seek(start.internal_key());
      if (is_reverse_) has_start && part->Valid() ? part->Prev() : part->SeekToLast();
      heads_.push_back({part, Slice()});
      settle();
    }
  }
  ~Merged() {
    for (leveldb::Iterator* part : all_) delete part;
  }
  Merged(const Merged&) = delete;
  void operator=(const Merged&) = delete;

  bool has_entry() const { return !heads_.empty(); }
  Slice key() const { return heads_.back().key; }
  Slice value() const { return heads_.back().part->value(); }
  void step() {
    is_reverse_ ? heads_.back().part->Prev() : heads_.back().part->Next();
    settle();
  }
  // A part passes over a block that it cannot read.
  bool is_whole() const {
    const auto is_ok = [](const leveldb::Iterator* part) { return part->status().ok(); };
    return !has_short_key_ && std::all_of(all_.begin(), all_.end(), is_ok);
  }

 private:
  struct Head {
    leveldb::Iterator* part;
    Slice key;
  };

  // Sorts in the last part, which has moved.
  void settle() {
    Head& moved = heads_.back();
    if (!moved.part->Valid()) return heads_.pop_back();
    moved.key = moved.part->key();
    if (moved.key.size() < kTagBytes) {
      has_short_key_ = true;
      return heads_.pop_back();
    }
    for (size_t at = heads_.size() - 1; at > 0; at--) {
      if (precedes(heads_[at].key, heads_[at - 1].key) != is_reverse_) break;
      std::swap(heads_[at], heads_[at - 1]);
    }
  }

  const bool is_reverse_;
  std::vector<leveldb::Iterator*> all_;
  std::vector<Head> heads_;  // the parts that have entries left; the next entry is in the last
  bool has_short_key_ = false;
};

// Entries in the caller's memory, with room kept for the end of the range.
class Page {
 public:
  Page(char* memory, size_t capacity) : memory_(memory), capacity_(capacity) {}

  bool fits(Slice key, Slice value) const {
    return length_ + 2 * kHeaderBytes + key.size() + value.size() <= capacity_;
  }
  // Returns the copy of the key.
  Slice add(Slice key, Slice value) {
    add_header(static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size()));
    const Slice copy(memory_ + length_, key.size());
    add_bytes(key.data(), key.size());
    add_bytes(value.data(), value.size());
    return copy;
  }
  void end() { add_header(kNone, kNone); }
  void cut(size_t length) { length_ = length; }
  size_t length() const { return length_; }

 private:
  void add_header(uint32_t key_bytes, uint32_t value_bytes) {
    const uint32_t header[] = {key_bytes, value_bytes};
    add_bytes(header, sizeof header);
  }
  void add_bytes(const void* bytes, size_t length) {
    std::memcpy(memory_ + length_, bytes, length);
    length_ += length;
  }

  char* const memory_;
  const size_t capacity_;
  size_t length_ = 0;
};

// kFull: the range goes on with the key `next`.
enum class Stop { kEnd, kFull, kFar };

// The versions of a key follow each other, the newest first.
Stop fill_forwards(Merged& all, leveldb::SequenceNumber sequence, const Range& range,
                   size_t count, Page& page, std::string& next) {
  Slice last;
  std::string deleted;
  bool has_last = false;
  for (size_t steps = steps_for(count); all.has_entry(); all.step()) {
    leveldb::ParsedInternalKey key;
    if (steps-- == 0 || !leveldb::ParseInternalKey(all.key(), &key)) return Stop::kFar;
    if (range.has_end && key.user_key.compare(range.to) >= 0) break;
    if (key.sequence > sequence || (has_last && key.user_key == last)) continue;
    const Slice value = all.value();
    if (count == 0 || !page.fits(key.user_key, value)) {
      next.assign(key.user_key.data(), key.user_key.size());
      return Stop::kFull;
    }
    has_last = true;
    if (key.type == leveldb::kTypeDeletion) {
      last = deleted.assign(key.user_key.data(), key.user_key.size());
    } else {
      last = page.add(key.user_key, value);
      count -= 1;
    }
  }
  return Stop::kEnd;
}

// Backwards the oldest version of a key comes first, so each later one replaces it in the page.
Stop fill_backwards(Merged& all, leveldb::SequenceNumber sequence, const Range& range,
                    size_t count, Page& page, std::string& next) {
  size_t start = 0, entries = 0;  // of the page without the key `next`
  bool has_next = false;
  for (size_t steps = steps_for(count); all.has_entry(); all.step()) {
    leveldb::ParsedInternalKey key;
    if (steps-- == 0 || !leveldb::ParseInternalKey(all.key(), &key)) return Stop::kFar;
    if (key.user_key.compare(range.from) < 0) break;
    if (key.sequence > sequence) continue;
    if (!has_next || key.user_key != Slice(next)) {
      if (page.length() > start) entries += 1;
      start = page.length();
      next.assign(key.user_key.data(), key.user_key.size());
      has_next = true;
    }
    page.cut(start);
    if (entries == count) return Stop::kFull;
    if (key.type == leveldb::kTypeDeletion) continue;
    if (!page.fits(key.user_key, all.value())) return Stop::kFull;
    page.add(key.user_key, all.value());
  }
  return Stop::kEnd;
}

}  // namespace

Peeked peek_value(const Store& store, char* memory, size_t capacity, size_t& length) {
  struct Value : leveldb::ValueSink {
    void assign(const char* bytes, size_t size) override {
      length = size;
      if (size <= capacity) std::memcpy(memory, bytes, size);
    }
    char* memory;
    size_t capacity, length;
  } value;
  value.memory = memory;
  value.capacity = capacity;
  const Held held(store);
  if (!held.is_held()) return Peeked::kFar;
  const auto& [sequence, memtable, full_memtable, tables] = held.parts;
  const leveldb::LookupKey key(Slice(memory, length), sequence);
  leveldb::Status status;
  if (!memtable->Get(key, &value, &status) &&
      (full_memtable == nullptr || !full_memtable->Get(key, &value, &status))) {
    leveldb::Version::GetStats unused;
    status = tables->Get(options_of_get(), key, &value, &unused);
  }
  if (status.IsNotFound()) return Peeked::kAbsent;
  // Damage, too, is left to the thread, which reports it.
  if (!status.ok() || value.length > capacity) return Peeked::kFar;
  length = value.length;
  return Peeked::kFound;
}

size_t peek_entries(const Snapshot& snapshot, Range& range, size_t count, char* memory,
                    size_t capacity) {
  const Held held(snapshot.store());
  if (!held.is_held() || capacity < kHeaderBytes) return 0;
  const auto sequence = static_cast<const leveldb::SnapshotImpl*>(snapshot.at())->number_;
  Merged all(held.parts, range);
  Page page(memory, capacity);
  std::string next;
  const auto fill = range.is_reverse ? fill_backwards : fill_forwards;
  const Stop stop = fill(all, sequence, range, count, page, next);
  const bool is_whole = !WithoutWaiting::has_given_up() && all.is_whole();
  if (stop == Stop::kFar || !is_whole) return 0;
  if (stop == Stop::kEnd) {
    page.end();
  } else if (page.length() > 0) {
    range.continue_at(next);
  }
  return page.length();
}

}  // namespace themis::store
#endif
