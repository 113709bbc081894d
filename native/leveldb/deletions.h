// Compacts the key ranges that are dense with deletions.
//
// LevelDB compacts a level by its size. Tombstones are small, so they start no compaction: the
// values below them keep their space, and each scan steps over both. Tables have no count of their
// tombstones, so a *pass* finds such ranges by probes:
//
//   1. It takes a random sample of the keys that were deleted since the last pass. The first pass
//      after an open also takes the first key of each table.
//   2. From each key it reads in both directions, as long as a third of the bytes are deleted.
//   3. If those bytes are worth the tables to rewrite, it compacts the range level by level.
//   4. It rewrites in place the tables of the last level that step 3 has not reached.
#pragma once

#include "leveldb.h"

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

namespace leveldb {
class DBImpl;
}

namespace themis::store {

struct DeletionStep {
  // Bytes that a probe has read.
  uint64_t probed = 0;
  // Bytes of tables that a compaction has written, and by which it has shrunk the folder.
  uint64_t written = 0;
  uint64_t freed = 0;
  bool ends_pass = false;
};

// Of one open folder. Any thread may call it.
class Deletions {
 public:
  explicit Deletions(uint64_t table_bytes) : table_bytes_(table_bytes) {}

  // Offers a key to the sample of the next pass.
  void note(leveldb::Slice key);
  // Runs one probe, or the compaction of one level.
  leveldb::Status step(leveldb::DB& db, DeletionStep& step);

 private:
  void begin_pass(leveldb::DBImpl& db);
  leveldb::Status probe(leveldb::DBImpl& db, DeletionStep& step);
  leveldb::Status compact(leveldb::DBImpl& db, DeletionStep& step);

  const uint64_t table_bytes_;

  std::mutex sample_mutex_;
  std::vector<std::string> sample_;
  uint64_t noted_ = 0;
  uint64_t random_ = 0;

  std::mutex step_mutex_;
  bool is_first_pass_ = true;
  // The keys that this pass has yet to probe, descending.
  std::vector<std::string> probes_;
  // The range that is being compacted, with both bounds, and its next level.
  static constexpr int kNoLevel = -1;
  std::string from_, to_;
  int level_ = kNoLevel;
  // The compaction of that range has written the tables from this number on.
  uint64_t first_new_table_ = 0;
};

}  // namespace themis::store
