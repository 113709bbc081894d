// The base of the iterators that choose which entries of a memtable go into a table.
#pragma once

#include "leveldb.h"

#include <cstdlib>
#include <memory>

namespace themis::store {

// Only goes forward from its first entry.
class FlushIterator : public leveldb::Iterator {
 public:
  // Takes over `all`.
  explicit FlushIterator(leveldb::Iterator* all) : all_(all) {}

  bool Valid() const override { return all_->Valid(); }
  void SeekToFirst() override { all_->SeekToFirst(); }
  void Next() override { all_->Next(); }
  leveldb::Slice key() const final { return all_->key(); }
  leveldb::Slice value() const final { return all_->value(); }
  leveldb::Status status() const final { return all_->status(); }

  void SeekToLast() final { abort(); }
  void Seek(const leveldb::Slice&) final { abort(); }
  void Prev() final { abort(); }

 protected:
  const std::unique_ptr<leveldb::Iterator> all_;
};

}  // namespace themis::store
