// Private members of LevelDB, which the patches 01 and 80 open to this file.
#pragma once

#include "leveldb.h"

#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-parameter"

#include "db/db_impl.h"
#include "db/memtable.h"
#include "db/table_cache.h"
#include "db/version_set.h"
#include "util/mutexlock.h"

namespace themis::store {

using leveldb::DBImpl;
using leveldb::MemTable;
using leveldb::VersionSet;

struct Internals {
  static leveldb::port::Mutex& lock(DBImpl& db) { return db.mutex_; }
  static const leveldb::Options& options(DBImpl& db) { return db.options_; }
  static leveldb::TableCache& open_tables(DBImpl& db) { return *db.table_cache_; }
  static const std::vector<leveldb::FileMetaData*>& tables(leveldb::Version& version, int level) {
    return version.files_[level];
  }
  // All versions and tombstones, with internal keys.
  static leveldb::Iterator* entries(DBImpl& db, const leveldb::ReadOptions& options) {
    leveldb::SequenceNumber sequence;
    uint32_t seed;
    return db.NewInternalIterator(options, &sequence, &seed);
  }
  // See patch 99. Hold the scheduler meanwhile, or the compaction begins again and again.
  static void abandon_compactions(DBImpl& db, bool abandons) {
    db.abandons_compactions_.Release_Store(abandons ? &db : nullptr);
  }

  using ListNode = MemTable::Table::Node;
  static ListNode* list_head(MemTable& table) { return table.table_.head_; }
  static int list_height(MemTable& table) { return table.table_.GetMaxHeight(); }

  // The others need the lock.
  static leveldb::SequenceNumber oldest_reader(DBImpl& db) {
    return db.snapshots_.empty() ? db.versions_->LastSequence() : db.snapshots_.oldest()->number_;
  }
  static leveldb::Status background_error(DBImpl& db) { return db.bg_error_; }
  // Ends all writes, and wakes the callers that wait for background work.
  static void fail(DBImpl& db, const leveldb::Status& status) { db.RecordBackgroundError(status); }
  static MemTable* memtable(DBImpl& db) { return db.mem_; }
  static size_t writers(DBImpl& db) { return db.writers_.size(); }
  // Null unless one waits to be written to a table.
  static MemTable* full_memtable(DBImpl& db) { return db.imm_; }
  static VersionSet& versions(DBImpl& db) { return *db.versions_; }
  // Starts the background work that is due.
  static void schedule(DBImpl& db) { db.MaybeScheduleCompaction(); }
  static void await_background_work(DBImpl& db) { db.bg_cv_.Wait(); }
  // The numbers of the tables that are being written.
  static std::set<uint64_t>& pending_outputs(DBImpl& db) { return db.pending_outputs_; }

  // Waits until no background work is due, and runs `work` in its place: only one thread may edit
  // the MANIFEST, and not during a compaction. A failure ends all writes, as that of a compaction.
  template <typename Work>
  static leveldb::Status as_background_work(DBImpl& db, Work work) {
    while (db.bg_compaction_scheduled_) db.bg_cv_.Wait();
    if (!db.bg_error_.ok()) return db.bg_error_;
    db.bg_compaction_scheduled_ = true;
    const leveldb::Status status = work();
    if (!status.ok()) fail(db, status);
    db.bg_compaction_scheduled_ = false;
    db.MaybeScheduleCompaction();
    db.bg_cv_.SignalAll();
    return status;
  }
};

// Keeps the tables of one moment from being deleted.
class HeldVersion {
 public:
  explicit HeldVersion(DBImpl& db) : lock_(Internals::lock(db)) {
    const leveldb::MutexLock locked(&lock_);
    VersionSet& versions = Internals::versions(db);
    tables = versions.current();
    tables->Ref();
    sequence = versions.LastSequence();
    next_file = versions.NewFileNumber();
    order_mark = versions.order_mark;
  }
  ~HeldVersion() {
    const leveldb::MutexLock locked(&lock_);
    tables->Unref();
  }

  leveldb::Version* tables;
  leveldb::SequenceNumber sequence;
  uint64_t next_file;
  // Holds for these tables, though their MANIFEST may not have it yet.
  std::string order_mark;

 private:
  leveldb::port::Mutex& lock_;
};

}  // namespace themis::store
