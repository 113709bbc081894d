// LevelDB's public reads take its lock twice, so these repeat DBImpl::Get and DBIter on its parts.
#include "peek.h"

#include "internals.h"
#include "table_file.h"

#ifdef THEMIS_LEVELDB
#include <algorithm>
#include <cstring>
#include <vector>

#include "table/merger.h"

namespace themis::store {

using leveldb::Slice;

namespace {

// Entries that a scan passes over, deleted and replaced ones included, before it gives up. The
// cache of ranges keeps what a thread then reads, so the head of a queue is not searched each time.
size_t steps_for(size_t count) { return std::min<size_t>(4096, 128 + 4 * count); }

pthread_mutex_t* lock_of(DBImpl& db) { return &(db.*lock_member().*system_lock_member()); }

// The memtables and tables of one moment. All methods but the first need LevelDB's lock.
struct Parts {
  leveldb::SequenceNumber sequence;
  MemTable* memtable;
  MemTable* full_memtable;  // may be null
  leveldb::Version* tables;

  static Parts of(DBImpl& db) {
    const leveldb::VersionSet& versions = *(db.*versions_member());
    return {versions.LastSequence(), db.*memtable_member(), db.*full_memtable_member(),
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
    pthread_mutex_lock(lock_of(db));
    parts.release();
    pthread_mutex_unlock(lock_of(db));
  }
  DBImpl& db;
  const Parts parts;
};

// Holds the parts for one read, if LevelDB's lock is free.
class Held {
 public:
  explicit Held(const Store& store) : store_(store), db_(static_cast<DBImpl&>(store.db())) {
    if (store.has_parts_left() || pthread_mutex_trylock(lock_of(db_)) != 0) return;
    parts = Parts::of(db_);
    parts.hold();
    pthread_mutex_unlock(lock_of(db_));
  }

  // The last holder of a memtable frees it, which takes milliseconds: that is left to a thread.
  ~Held() {
    if (!is_held()) return;
    if (pthread_mutex_trylock(lock_of(db_)) == 0) {
      const bool is_current = parts.is_same(Parts::of(db_));
      if (is_current) parts.release();
      pthread_mutex_unlock(lock_of(db_));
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

std::unique_ptr<leveldb::Iterator> iterator_of(const Parts& parts,
                                               const leveldb::Comparator& order) {
  std::vector<leveldb::Iterator*> all = {parts.memtable->NewIterator()};
  if (parts.full_memtable != nullptr) all.push_back(parts.full_memtable->NewIterator());
  parts.tables->AddIterators(Store::options(), &all);
  return std::unique_ptr<leveldb::Iterator>(
      leveldb::NewMergingIterator(&order, all.data(), static_cast<int>(all.size())));
}

struct StoppingIndex : leveldb::Iterator {
  explicit StoppingIndex(leveldb::Iterator* whole) : index(whole) {}
  bool Valid() const override { return !WithoutWaiting::has_given_up() && index->Valid(); }
  void SeekToFirst() override { index->SeekToFirst(); }
  void SeekToLast() override { index->SeekToLast(); }
  void Seek(const Slice& target) override { index->Seek(target); }
  void Next() override { index->Next(); }
  void Prev() override { index->Prev(); }
  Slice key() const override { return index->key(); }
  Slice value() const override { return index->value(); }
  leveldb::Status status() const override { return index->status(); }

  const std::unique_ptr<leveldb::Iterator> index;
};

}  // namespace

leveldb::Iterator* stopping_index(leveldb::Iterator* index) {
  return WithoutWaiting::is_on() ? new StoppingIndex(index) : index;
}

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
    status = tables->Get(Store::options(), key, &value, &unused);
  }
  if (status.IsNotFound()) return Peeked::kAbsent;
  // Damage, too, is left to the thread, which reports it.
  if (!status.ok() || value.length > capacity) return Peeked::kFar;
  length = value.length;
  return Peeked::kFound;
}

bool peek_entries(const Snapshot& snapshot, Range& range, size_t count, size_t bytes,
                  std::string& answer) {
  const Held held(snapshot.store());
  if (!held.is_held()) return false;
  const auto sequence = static_cast<const leveldb::SnapshotImpl*>(snapshot.at())->number_;
  const leveldb::InternalKeyComparator order(leveldb::BytewiseComparator());
  const std::unique_ptr<leveldb::Iterator> all = iterator_of(held.parts, order);
  all->Seek(leveldb::LookupKey(range.from, sequence).internal_key());
  const auto is_whole = [&all] { return !WithoutWaiting::has_given_up() && all->status().ok(); };
  // The versions of a key follow each other, the newest first.
  std::string last;
  bool has_last = false;
  for (size_t steps = steps_for(count); all->Valid(); all->Next()) {
    leveldb::ParsedInternalKey key;
    if (steps-- == 0 || !leveldb::ParseInternalKey(all->key(), &key)) return false;
    if (range.has_end && key.user_key.compare(range.to) >= 0) break;
    if (key.sequence > sequence || (has_last && key.user_key == Slice(last))) continue;
    if (count == 0 || answer.size() > bytes) {
      if (!is_whole()) return false;
      range.from = key.user_key.ToString();
      return true;
    }
    last.assign(key.user_key.data(), key.user_key.size());
    has_last = true;
    if (key.type == leveldb::kTypeDeletion) continue;
    if (all->value().size() > kPeekedBytesMax) return false;
    append_entry(answer, key.user_key, all->value());
    count -= 1;
  }
  append_end(answer);
  return is_whole();
}

}  // namespace themis::store
#endif
