// Writes sorted records straight into tables of full size, past LevelDB's log and memtable.
//
// A load begins with a flush, so every older version of its keys is in a table. Its entries have
// one sequence number above those versions. Nothing else may write its keys until it has ended, and
// a snapshot from its time may see them appear.
//
// A table is added in three durable steps. A power cut leaves all of it, or an unused file:
//
//   1. the table's file
//   2. its keys in the list of expiries, which are not sorted and so go through the memtable
//   3. the edit of the MANIFEST
#pragma once

#include "store.h"

#include <memory>
#include <string>

namespace themis::store {

// One call at a time, and none on the event loop. The store must outlive it.
class TableLoad {
 public:
  explicit TableLoad(const Store& store);
  // Deletes the table that is not finished.
  ~TableLoad();

  // Takes entries (store.h) with keys of users that ascend over all calls. A value is the current
  // record of an inline value, whose checksum this call fills in. After a failure all calls fail.
  leveldb::Status add(std::string& entries);
  // Makes all entries durable and visible.
  leveldb::Status finish();

 private:
  struct Output;

  leveldb::Status begin();
  leveldb::Status add_entry(const Entries& entry);
  leveldb::Status write_expiries();
  leveldb::Status add_table();
  leveldb::Status keep(leveldb::Status status);

  const Store& store_;
  leveldb::Status status_;
  // 0 until the load has begun.
  uint64_t sequence_ = 0;
  // The store had no version of a user's key from this one on.
  std::string unused_from_;
  // The internal key of the last entry.
  std::string last_;
  leveldb::WriteBatch expiries_;
  std::unique_ptr<Output> output_;
};

}  // namespace themis::store
