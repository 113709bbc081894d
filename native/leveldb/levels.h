// The set of a LevelDB's tables: how large its levels grow, its MANIFEST, and links to all of it.
#pragma once

#include "leveldb.h"

#include <string>
#include <vector>

namespace leveldb {
struct FileMetaData;
class VersionSet;
}  // namespace leveldb

namespace themis::store {

inline constexpr uint64_t kMergedMemtablesMax = 8;

// The number of tables at which level 0 is compacted; `files` are those of each level. Each such
// compaction rewrites level 1, so a large state waits for eight. A small state keeps four:
// more would hold a multiple of its size in replaced values.
double merged_memtables(const std::vector<leveldb::FileMetaData*>* files,
                        const leveldb::Options* options);

// The length at which a compaction ends a table: a fixed part of the state, from `min_file_size` to
// `max_file_size`. Without the former it is the latter.
uint64_t table_bytes(const std::vector<leveldb::FileMetaData*>* files,
                     const leveldb::Options& options);

// The table whose compaction rewrites the fewest bytes `below` for each of its own, taken with as
// many of the next tables as fit into `bytes_max`. A table that overlaps nothing is returned alone,
// because only a single table moves down without a rewrite.
std::vector<leveldb::FileMetaData*> least_overlapping(
    const std::vector<leveldb::FileMetaData*>& tables,
    const std::vector<leveldb::FileMetaData*>& below, uint64_t bytes_max);

// The size at which a level is compacted into the next.
//
// LevelDB's own limits are fixed: 10 MB, 100 MB, 1 GB, ... A state of 1.2 GB then has 1 GB of
// replaced values above its last level. These limits follow the size of the last level instead, so
// that all others together have a fifth of it.
//
// The limits shrink while level 0 fills. Under constant writes it would otherwise always come
// first: level 1 then grows as large as the last, and is rewritten whole for every few memtables.
double level_bytes_max(const std::vector<leveldb::FileMetaData*>* files,
                       const leveldb::Options* options, int level);

// Whether the MANIFEST is much longer than a new one would be. Under LevelDB's lock.
bool is_manifest_long(const leveldb::VersionSet& versions, const std::string& folder);

// Replaces the MANIFEST by one that has no keys but the bounds of the current tables. The old one
// has the bounds of every table since it was begun, and the keys at which compactions go on.
leveldb::Status renew_manifest(leveldb::DB& db);

// Rewrites in place each table below level 0 whose bounds enclose the key.
leveldb::Status rewrite_tables(leveldb::DB& db, const leveldb::Slice& key);

// Writes the memtable to a table, which makes all earlier writes durable.
leveldb::Status flush(leveldb::DB& db);
// The memory of the writes that no table has; 0 for none.
uint64_t unflushed_bytes(leveldb::DB& db);
// Whether the next write begins a flush.
bool is_memtable_full(leveldb::DB& db);

// LevelDB's CompactRange leaves a table of the last level alone unless a newer one overlaps it. The
// first memtable of a state is written straight to that level, with all its replaced values. So if
// the range has more than one key, this also rewrites such a table if it was left alone.
// It then deletes the replaced tables that no reader holds, before it returns.
void compact_range(leveldb::DB& db, const leveldb::Slice& from, const leveldb::Slice& to);

// Makes `target` a LevelDB folder with hard links to the current tables and a MANIFEST of them, but
// without CURRENT. The caller syncs the folder. `value` is that of `key` in those tables. It stays
// empty, and the folder is incomplete, if the file system refuses a link for whatever reason.
leveldb::Status link_tables(leveldb::DB& db, const std::string& folder, const std::string& target,
                            const std::string& key, std::string& value);

}  // namespace themis::store
