// Holds LevelDB's memtables and tables for a read, without waiting for its lock.
#pragma once

#include "../internals.h"
#include "../store.h"
#include "../table_file.h"

namespace themis::store {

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

}  // namespace themis::store
