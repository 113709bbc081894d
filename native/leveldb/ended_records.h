// The entries that a flush writes. Reserved keys hold the records of transactions, which are mostly
// replaced or deleted within one memtable. A replaced version stays only if a snapshot sees it.
#pragma once

#include "leveldb.h"

#ifdef THEMIS_LEVELDB
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "internals.h"
#include "state_keys.h"

namespace themis::store {

// Only goes forward from its first entry.
class WithoutEndedRecords : public leveldb::Iterator {
 public:
  // Takes over `all`, an iterator of a full memtable. `snapshots` ascend; a later one sees only the
  // newest version of each key.
  WithoutEndedRecords(leveldb::Iterator* all, std::vector<leveldb::SequenceNumber> snapshots)
      : all_(all), snapshots_(std::move(snapshots)) {}

  void Next() override {
    // Keys stay in place as long as their memtable.
    leveldb::Slice before;
    do {
      before = all_->key();
      all_->Next();
    } while (all_->Valid() && has_ended(all_->key(), before));
  }

  bool Valid() const override { return all_->Valid(); }
  void SeekToFirst() override { all_->SeekToFirst(); }
  leveldb::Slice key() const override { return all_->key(); }
  leveldb::Slice value() const override { return all_->value(); }
  leveldb::Status status() const override { return all_->status(); }

  void SeekToLast() override { abort(); }
  void Seek(const leveldb::Slice&) override { abort(); }
  void Prev() override { abort(); }

 private:
  bool has_ended(leveldb::Slice internal_key, leveldb::Slice before) const {
    leveldb::ParsedInternalKey older, newer;
    if (!ParseInternalKey(internal_key, &older) || !is_reserved(older.user_key)) return false;
    if (!ParseInternalKey(before, &newer) || newer.user_key != older.user_key) return false;
    const auto reader = std::lower_bound(snapshots_.begin(), snapshots_.end(), older.sequence);
    return reader == snapshots_.end() || *reader >= newer.sequence;
  }

  const std::unique_ptr<leveldb::Iterator> all_;
  const std::vector<leveldb::SequenceNumber> snapshots_;
};

}  // namespace themis::store
#endif
