// Works on LevelDB's versions: the sets of tables that its MANIFEST describes.
#include "levels.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>

#include "environment.h"
#include "internals.h"
#include "order.h"
#include "state_keys.h"
// After the header that silences their warnings.
#include "db/filename.h"

namespace themis::store {

using leveldb::FileMetaData;
using leveldb::Status;
using leveldb::config::kNumLevels;

namespace {

// Size of a level to that of the one above. Less takes more space, and more takes more writes.
constexpr double kLevelRatio = 6;
// A level that exceeds its limit by this factor is compacted before level 0,
constexpr double kLevelExcessMax = 1.5;
// unless that has this many tables. LevelDB stops all writes at 36.
constexpr size_t kUrgentTables = 32;
// More tables make the groups of a snapshot's parity cheaper to renew, and its links dearer.
constexpr uint64_t kTablesPerState = 256;
constexpr uint64_t kManifestBytesMax = 1024 * 1024;
// An edit names a table in about a tenth of this.
constexpr uint64_t kManifestBytesPerTable = 1024;

Status write_manifest(const std::string& name, const leveldb::VersionEdit& edit) {
  leveldb::WritableFile* opened = nullptr;
  Status status = leveldb::Env::Default()->NewWritableFile(name, &opened);
  if (!status.ok()) return status;
  const std::unique_ptr<leveldb::WritableFile> file(opened);
  std::string record;
  edit.EncodeTo(&record);
  status = leveldb::log::Writer(opened).AddRecord(record);
  if (status.ok()) status = file->Sync();
  return status.ok() ? file->Close() : status;
}

double bytes_of(const std::vector<FileMetaData*>& tables) {
  uint64_t bytes = 0;
  for (const FileMetaData* table : tables) bytes += table->file_size;
  return static_cast<double>(bytes);
}

bool ends_before(const FileMetaData& one, const FileMetaData& other) {
  return one.largest.user_key().compare(other.smallest.user_key()) < 0;
}

struct Neighbours {
  size_t first = 0, count = 0;
  // Bytes that they overlap for each of their own.
  double ratio = 0;
};

Neighbours least_overlap(const std::vector<FileMetaData*>& tables,
                         const std::vector<FileMetaData*>& below, uint64_t bytes_max) {
  Neighbours best;
  size_t at = 0;
  for (size_t first = 0; first < tables.size(); first += 1) {
    size_t last = first;
    uint64_t own = tables[first]->file_size, overlapped = 0;
    while (last + 1 < tables.size() && own + tables[last + 1]->file_size <= bytes_max) {
      own += tables[++last]->file_size;
    }
    while (at < below.size() && ends_before(*below[at], *tables[first])) at += 1;
    for (size_t i = at; i < below.size() && !ends_before(*tables[last], *below[i]); i += 1) {
      overlapped += below[i]->file_size;
    }
    const double ratio = static_cast<double>(overlapped) / static_cast<double>(own);
    if (best.count == 0 || ratio < best.ratio) best = {first, last + 1 - first, ratio};
  }
  return best;
}

// Whether the last of a level's tables may be a whole memtable. Sorted input may lie before it.
bool may_end_with_memtable(const std::vector<FileMetaData*>& tables) {
  if (tables.size() <= 1) return tables.size() == 1;
  const FileMetaData& last = *tables.back();
  return !is_reserved(last.smallest.user_key()) && is_reserved(last.largest.user_key());
}

}  // namespace

double merged_memtables(const std::vector<FileMetaData*>* files, const leveldb::Options* options) {
  double bytes = 0;
  for (int level = 1; level < kNumLevels; level += 1) bytes += bytes_of(files[level]);
  const uint64_t half = static_cast<uint64_t>(bytes) / options->write_buffer_size / 2;
  const uint64_t least = leveldb::config::kL0_CompactionTrigger;
  return static_cast<double>(std::clamp(half, least, kMergedMemtablesMax));
}

uint64_t table_bytes(const std::vector<FileMetaData*>* files, const leveldb::Options& options) {
  const uint64_t least = options.min_file_size, most = options.max_file_size;
  if (least == 0 || least > most) return most;
  double bytes = 0;
  for (int level = 0; level < kNumLevels; level += 1) bytes += bytes_of(files[level]);
  return std::clamp(static_cast<uint64_t>(bytes) / kTablesPerState, least, most);
}

std::vector<FileMetaData*> least_overlapping(const std::vector<FileMetaData*>& tables,
                                             const std::vector<FileMetaData*>& below,
                                             uint64_t bytes_max) {
  Neighbours best = least_overlap(tables, below, 0);
  if (best.ratio > 0) best = least_overlap(tables, below, bytes_max);
  return {&tables[best.first], &tables[best.first] + best.count};
}

double level_bytes_max(const std::vector<FileMetaData*>* files, const leveldb::Options* options,
                       int level) {
  const double memtables = merged_memtables(files, options);
  const double least = memtables * static_cast<double>(options->write_buffer_size);
  int last = kNumLevels - 1;
  while (last > level && files[last].empty()) last -= 1;
  double bytes = 0;
  if (last == level) {
    // Beyond this, level 1 would have to grow; the last level then moves down table by table.
    bytes = least;
    for (int above = 1; above < level; above += 1) bytes *= kLevelRatio;
  } else {
    bytes = bytes_of(files[last]);
    for (int below = last; below > level; below -= 1) bytes /= kLevelRatio;
  }
  // LevelDB compacts the level with the highest score, which for the others is size by limit.
  const size_t waiting = files[0].size();
  const double first_score = static_cast<double>(waiting) / memtables;
  const bool yields = first_score > kLevelExcessMax && waiting < kUrgentTables;
  return std::max(least, bytes) * (yields ? kLevelExcessMax / first_score : 1);
}

bool is_manifest_long(const VersionSet& versions, const std::string& folder) {
  uint64_t tables = 0, bytes = 0;
  for (int level = 0; level < kNumLevels; level += 1) tables += versions.NumLevelFiles(level);
  const std::string name = leveldb::DescriptorFileName(folder, versions.ManifestFileNumber());
  if (!leveldb::Env::Default()->GetFileSize(name, &bytes).ok()) return false;
  return bytes >= kManifestBytesMax + tables * kManifestBytesPerTable;
}

Status renew_manifest(leveldb::DB& opened) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  Status status;
  {
    const leveldb::MutexLock locked(&Internals::lock(db));
    bool& is_due = Internals::versions(db).must_renew_manifest;
    is_due = true;
    Internals::schedule(db);
    while (is_due && Internals::background_error(db).ok()) Internals::await_background_work(db);
    status = Internals::background_error(db);
  }
  end_deletions();
  return status;
}

Status rewrite_tables(leveldb::DB& opened, const leveldb::Slice& key) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  for (int level = 1; level < kNumLevels; level += 1) {
    db.TEST_CompactRange(level, &key, &key, /*in_place=*/true);
  }
  const leveldb::MutexLock locked(&Internals::lock(db));
  return Internals::background_error(db);
}

Status flush(leveldb::DB& db) { return static_cast<DBImpl&>(db).TEST_CompactMemTable(); }

uint64_t unflushed_bytes(leveldb::DB& opened) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  const leveldb::MutexLock locked(&Internals::lock(db));
  uint64_t bytes = 0;
  for (MemTable* table : {Internals::memtable(db), Internals::full_memtable(db)}) {
    if (table == nullptr || Internals::list_head(*table)->Next(0) == nullptr) continue;
    bytes += table->ApproximateMemoryUsage();
  }
  return bytes;
}

bool is_memtable_full(leveldb::DB& opened) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  const leveldb::MutexLock locked(&Internals::lock(db));
  return Internals::memtable(db)->ApproximateMemoryUsage() >
         Internals::options(db).write_buffer_size;
}

void compact_range(leveldb::DB& opened, const leveldb::Slice& from, const leveldb::Slice& to) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  const uint64_t first_new = HeldVersion(db).next_file;
  db.CompactRange(&from, &to);
  if (from == to) return;
  for (int level = 1; level < kNumLevels; level += 1) {
    std::string first;
    {
      const HeldVersion held(db);
      const std::vector<FileMetaData*>& tables = Internals::tables(*held.tables, level);
      if (!may_end_with_memtable(tables) || tables.back()->number >= first_new) continue;
      first = std::max(tables.back()->smallest.user_key().ToString(), from.ToString());
    }
    const leveldb::Slice start(first);
    if (start.compare(to) <= 0) db.TEST_CompactRange(level, &start, &to, /*in_place=*/true);
  }
  end_deletions();
}

Status link_tables(leveldb::DB& db, const std::string& folder, const std::string& target,
                   const std::string& key, std::string& value) {
  const HeldVersion held(static_cast<DBImpl&>(db));
  leveldb::VersionEdit edit;
  edit.SetComparatorName(leveldb::BytewiseComparator()->Name());
  edit.SetLogNumber(0);
  edit.SetNextFile(held.next_file);
  edit.SetLastSequence(held.sequence);
  add_order_mark(edit, 1, held.order_mark);
  for (int level = 0; level < kNumLevels; level += 1) {
    std::vector<FileMetaData*> files;
    held.tables->GetOverlappingInputs(level, nullptr, nullptr, &files);
    for (const FileMetaData* file : files) {
      const std::string from = leveldb::TableFileName(folder, file->number);
      if (link(from.c_str(), leveldb::TableFileName(target, file->number).c_str()) != 0) {
        const bool is_lost = access(from.c_str(), F_OK) != 0 && errno == ENOENT;
        return is_lost ? Status::DamagedFile(from, "it is missing") : Status::OK();
      }
      edit.AddFile(level, file->number, file->file_size, file->smallest, file->largest);
    }
  }
  leveldb::StringValueSink sink(&value);
  leveldb::Version::GetStats unused;
  const leveldb::LookupKey wanted(key, held.sequence);
  const Status status = held.tables->Get(read_options(), wanted, &sink, &unused);
  return status.ok() ? write_manifest(leveldb::DescriptorFileName(target, 1), edit) : status;
}

}  // namespace themis::store
