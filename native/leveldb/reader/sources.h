// Everything that one call of the reader reads. Of two sources that have a key, the earlier one has
// the newer version: the overlay, the memtables, then the runs of tables.
#pragma once

#include "tables.h"

namespace themis::store {

// A memtable without its entries after a sequence number. Another thread may be adding those.
struct MemtableView {
  MemTable* table;
  leveldb::SequenceNumber sequence;
};

struct Sources {
  const std::vector<MemtableView>& memtables;
  CachedTables& tables;
  leveldb::Version& version;
  leveldb::SequenceNumber sequence;
  Effort& effort;
};

inline Found found_in(const MemtableEntry& entry) {
  return {entry.is_deletion() ? Found::kDeleted : Found::kValue, entry.value()};
}

}  // namespace themis::store
