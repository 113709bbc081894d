// Verifies the checksums of records (state-record.ts), and of the blocks that hold them. A block's
// checksum alone passes a record that was already wrong in memory when its table was written.
#pragma once

#include "store.h"

#include <cstdint>
#include <string>

namespace themis::store {

// The numbers are those of src/storage/state/kv/record-check.ts.
enum class CheckEnd : uint64_t { kRangeEnded, kMoreFollow, kWrongRecord };

// Of the records of inline values.
struct RecordTotals {
  uint64_t entries = 0;
  // Of user keys and values.
  uint64_t bytes = 0;
  uint64_t expired = 0;
  // See src/storage/state/records/entry-digest.ts.
  uint64_t digest = 0;
};

struct RecordStep {
  RecordTotals totals;
  CheckEnd end = CheckEnd::kRangeEnded;
  // The next key, or the key of the wrong record.
  std::string key;
  // The entries (store.h) whose records name a blob.
  std::string blobs;
};

// Verifies about `bytes_max` of the current records in [from, to), which are stored user keys.
leveldb::Status check_records(const Store& store, leveldb::Slice from, leveldb::Slice to,
                              uint64_t bytes_max, uint64_t now_ms, RecordStep& step);

// A stored user key with about half of the tables below it. Empty without tables.
std::string middle_key(const Store& store);

// Verifies the newest version of each key in one table of a folder, which need not be a store: the
// current records, the history, the registry of blobs and the meta record.
leveldb::Status check_table(const std::string& folder, uint64_t number, uint64_t table_bytes,
                            uint64_t& wrong_records);

}  // namespace themis::store
