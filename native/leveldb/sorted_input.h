// Keeps sorted input out of compactions.
//
// LevelDB moves a table down without a rewrite if it overlaps no other. But every memtable has the
// meta record, which sorts last, so every table would overlap the one before. These rules help:
//
//   1. A memtable of sorted input becomes two tables: the keys of users, and the reserved keys.
//   2. A compaction ends a table where sorted input may go on, so that no table spans that gap.
//   3. Such tables are only as long as a compressed memtable. A state may have a fixed number of
//      tables more than it needs. Beyond that, neighbours are joined, which rewrites them once.
//      The surplus is small once writes pause, so a short load does not wait for those rewrites.
//   4. Such tables leave level 0 one by one, unless it is crowded: then one compaction takes all.
#pragma once

#include "leveldb.h"

#include <string>
#include <vector>

namespace leveldb {
class Compaction;
struct FileMetaData;
class MemTable;
class Version;
}  // namespace leveldb

namespace themis::store {

enum class MemtablePart { kAll, kUsers, kReserved };

// Whether no table begins among the memtable's keys of users, and each of those was put once.
// Replaced and deleted values need a compaction to drop them. It needs no lock.
bool is_sorted_input(leveldb::MemTable& memtable, leveldb::Version& tables,
                     const leveldb::Options& options);

// Takes over `all`, an iterator of a memtable. The result only goes forward from its first entry.
leveldb::Iterator* part_of(leveldb::Iterator* all, MemtablePart part);

// The gaps among the keys of one compaction.
class Gaps {
 public:
  explicit Gaps(const leveldb::Compaction& compaction);
  // Takes each internal key in order, with the bytes of the table that is being written.
  bool ends_table_before(leveldb::Slice internal_key, uint64_t table_bytes);

 private:
  const uint64_t table_bytes_min_;
  // The first key after each gap that is still ahead, descending.
  std::vector<std::string> ends_;
};

// From so many tables at level 0 on, writers are slowed (src/storage/state/kv/write-pace.ts).
inline constexpr size_t kCrowdedTables = 12;

inline constexpr size_t kSurplusTablesMax = 32;
// Not 0, or each pause would rewrite a long table to add a short one.
inline constexpr size_t kSurplusTablesAtRest = 1;

// Neighbours in one level.
struct Join {
  int level = 0;
  size_t first = 0, count = 0;
};

// The most tables that fit into one; none within the surplus. `files` are those of each level.
Join next_join(const std::vector<leveldb::FileMetaData*>* files, const leveldb::Options& options,
               size_t surplus_max = kSurplusTablesMax);

// Runs the next join of a state at rest, which writes one table.
leveldb::Status join_tables(leveldb::DB& db, bool& has_joined);

}  // namespace themis::store
