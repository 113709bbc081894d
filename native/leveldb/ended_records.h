// The entries that a flush writes. Reserved keys hold the records of transactions, which are mostly
// replaced or deleted within one memtable. A replaced version stays only if a snapshot sees it.
#pragma once

#include "leveldb.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "flush_iterator.h"
#include "internals.h"
#include "state_keys.h"

namespace themis::store {

class WithoutEndedRecords : public FlushIterator {
 public:
  // Takes over `all`, an iterator of a full memtable. `snapshots` ascend; a later one sees only the
  // newest version of each key.
  WithoutEndedRecords(leveldb::Iterator* all, std::vector<leveldb::SequenceNumber> snapshots)
      : FlushIterator(all), snapshots_(std::move(snapshots)) {}

  void Next() override {
    // Keys stay in place as long as their memtable.
    leveldb::Slice before;
    do {
      before = all_->key();
      all_->Next();
    } while (all_->Valid() && has_ended(all_->key(), before));
  }

 private:
  bool has_ended(leveldb::Slice internal_key, leveldb::Slice before) const {
    leveldb::ParsedInternalKey older, newer;
    if (!ParseInternalKey(internal_key, &older) || !is_reserved(older.user_key)) return false;
    if (!ParseInternalKey(before, &newer) || newer.user_key != older.user_key) return false;
    const auto reader = std::lower_bound(snapshots_.begin(), snapshots_.end(), older.sequence);
    return reader == snapshots_.end() || *reader >= newer.sequence;
  }

  const std::vector<leveldb::SequenceNumber> snapshots_;
};

}  // namespace themis::store
