// Probes read LevelDB's internal entries: all versions and tombstones, of memtables and tables.
#include "deletions.h"

#include <algorithm>
#include <memory>

#include "internals.h"
#include "order.h"

namespace themis::store {

using leveldb::FileMetaData;
using leveldb::InternalKey;
using leveldb::Slice;
using leveldb::Status;
using leveldb::config::kNumLevels;

namespace {

using Tables = std::vector<FileMetaData*>;

constexpr size_t kSampleKeys = 128;
// A scan takes about as long to step over an entry as to read this many bytes.
constexpr uint64_t kEntryBytes = 64;
// A seek reads a block of each level.
constexpr uint64_t kSeekBytes = 16 * 1024;
// A probe ends when its live bytes exceed twice the deleted ones by this much,
constexpr int64_t kSlackBytes = 16 * 1024;
// or when it has read the size of this many tables in one direction.
constexpr uint64_t kProbedTablesMax = 4;
// A compaction may rewrite this many bytes for each deleted one.
constexpr uint64_t kRewriteRatio = 8;

// The tombstones that a compaction may drop.
struct Droppable {
  leveldb::SequenceNumber up_to;
  std::string order_mark;
};

// The dense range on one side of a key.
struct Extent {
  std::string bound;
  uint64_t deleted = 0;
  uint64_t read = kSeekBytes;
  // The range may go on beyond its bound.
  bool is_cut = false;
  // It met tombstones that a snapshot or an unverified order still needs.
  bool has_kept = false;
};

struct KeyVersions {
  std::string key;
  uint64_t bytes = 0;
  leveldb::SequenceNumber newest = 0;
  bool is_deleted = false;
};

// Moves past the versions of a key. False at the end, and at a malformed entry.
bool read_key(leveldb::Iterator& entries, bool is_reverse, KeyVersions& versions) {
  versions.bytes = versions.newest = 0;
  leveldb::ParsedInternalKey entry;
  while (entries.Valid() && ParseInternalKey(entries.key(), &entry)) {
    if (versions.bytes == 0) versions.key.assign(entry.user_key.data(), entry.user_key.size());
    if (entry.user_key != versions.key) break;
    versions.bytes += kEntryBytes + entries.key().size() + entries.value().size();
    if (entry.sequence >= versions.newest) {
      versions.newest = entry.sequence;
      versions.is_deleted = entry.type == leveldb::kTypeDeletion;
    }
    is_reverse ? entries.Prev() : entries.Next();
  }
  return versions.bytes > 0;
}

Extent measure(leveldb::Iterator& entries, const std::string& start, bool is_reverse,
               const Droppable& droppable, uint64_t bytes_max) {
  entries.Seek(leveldb::LookupKey(start, leveldb::kMaxSequenceNumber).internal_key());
  if (is_reverse) entries.Valid() ? entries.Prev() : entries.SeekToLast();
  Extent extent{start};
  KeyVersions versions;
  uint64_t deleted = 0;
  // Twice the deleted bytes, less the live ones. The range ends where this is highest.
  int64_t score = 0, best = 0;
  while (score > -kSlackBytes && read_key(entries, is_reverse, versions)) {
    const bool is_dropped = versions.is_deleted && versions.newest <= droppable.up_to &&
                            is_in_order(droppable.order_mark, versions.key);
    if (is_dropped) deleted += versions.bytes;
    if (versions.is_deleted && !is_dropped) extent.has_kept = true;
    score += static_cast<int64_t>(versions.bytes) * (is_dropped ? 2 : -1);
    if (score > best) {
      best = score;
      extent.bound = versions.key;
      extent.deleted = deleted;
    }
    extent.read += versions.bytes;
    extent.is_cut = extent.read > bytes_max + kSeekBytes && score > 0;
    if (extent.is_cut) break;
  }
  return extent;
}

Tables overlapping(const HeldVersion& held, int level, Slice from, Slice to) {
  const InternalKey first(from, 0, leveldb::kTypeValue), last(to, 0, leveldb::kTypeValue);
  Tables tables;
  held.tables->GetOverlappingInputs(level, &first, &last, &tables);
  return tables;
}

Tables all_tables(const HeldVersion& held) {
  Tables all, tables;
  for (int level = 0; level < kNumLevels; level += 1) {
    held.tables->GetOverlappingInputs(level, nullptr, nullptr, &tables);
    all.insert(all.end(), tables.begin(), tables.end());
  }
  return all;
}

uint64_t bytes_of(const Tables& tables, uint64_t first_number = 0) {
  uint64_t bytes = 0;
  for (const FileMetaData* table : tables) {
    if (table->number >= first_number) bytes += table->file_size;
  }
  return bytes;
}

// The tables of the range, and those of the next level that they are merged with.
uint64_t bytes_to_rewrite(const HeldVersion& held, Slice from, Slice to) {
  uint64_t bytes = 0;
  Slice first = from, last = to;
  for (int level = 0; level < kNumLevels; level += 1) {
    bytes += bytes_of(overlapping(held, level, first, last));
    first = from;
    last = to;
    for (const FileMetaData* table : overlapping(held, level, from, to)) {
      if (table->smallest.user_key().compare(first) < 0) first = table->smallest.user_key();
      if (table->largest.user_key().compare(last) > 0) last = table->largest.user_key();
    }
  }
  return bytes;
}

Droppable droppable_in(DBImpl& db) {
  const leveldb::MutexLock locked(&Internals::lock(db));
  return {Internals::oldest_reader(db), Internals::versions(db).current()->order_mark};
}

}  // namespace

// Reservoir sampling, with Knuth's linear congruential generator.
void Deletions::note(Slice key) {
  const std::lock_guard<std::mutex> lock(sample_mutex_);
  noted_ += 1;
  if (sample_.size() < kSampleKeys) return sample_.push_back(key.ToString());
  random_ = random_ * 6364136223846793005u + 1442695040888963407u;
  const uint64_t at = (random_ >> 24) % noted_;
  if (at < kSampleKeys) sample_[at].assign(key.data(), key.size());
}

Status Deletions::step(leveldb::DB& opened, DeletionStep& step) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  const std::lock_guard<std::mutex> lock(step_mutex_);
  if (level_ == kNoLevel && probes_.empty()) begin_pass(db);
  Status status;
  if (level_ != kNoLevel) {
    status = compact(db, step);
  } else if (!probes_.empty()) {
    status = probe(db, step);
  }
  step.ends_pass = level_ == kNoLevel && probes_.empty();
  return status;
}

void Deletions::begin_pass(DBImpl& db) {
  {
    const std::lock_guard<std::mutex> lock(sample_mutex_);
    probes_.swap(sample_);
    noted_ = 0;
  }
  if (is_first_pass_) {
    const HeldVersion held(db);
    for (const FileMetaData* table : all_tables(held)) {
      probes_.push_back(table->smallest.user_key().ToString());
    }
  }
  is_first_pass_ = false;
  std::sort(probes_.rbegin(), probes_.rend());
}

Status Deletions::probe(DBImpl& db, DeletionStep& step) {
  const std::string key = probes_.back();
  const Droppable droppable = droppable_in(db);
  leveldb::ReadOptions options = read_options();
  options.fill_cache = false;
  const std::unique_ptr<leveldb::Iterator> entries(Internals::entries(db, options));
  const Extent below = measure(*entries, key, true, droppable, kProbedTablesMax * table_bytes_);
  const Extent above = measure(*entries, key, false, droppable, kProbedTablesMax * table_bytes_);
  step.probed = below.read + above.read;
  while (!probes_.empty() && probes_.back() <= above.bound) probes_.pop_back();
  if (!entries->status().ok()) return entries->status();
  if (below.has_kept || above.has_kept) note(key);

  // A table's size stands for the memtable, which is flushed first.
  const uint64_t cost = table_bytes_ + bytes_to_rewrite(HeldVersion(db), below.bound, above.bound);
  const bool is_long = below.is_cut || above.is_cut;
  if (!is_long && (below.deleted + above.deleted) * kRewriteRatio < cost) return Status::OK();
  if (above.is_cut) probes_.push_back(above.bound);
  if (below.is_cut) probes_.push_back(below.bound);
  from_ = below.bound;
  to_ = above.bound;
  level_ = 0;
  return Status::OK();
}

Status Deletions::compact(DBImpl& db, DeletionStep& step) {
  // A failure of the flush is the background error, too.
  if (level_ == 0) db.TEST_CompactMemTable();
  uint64_t bytes_before = 0, first_written = 0;
  int last = kNumLevels - 1;
  std::vector<std::string> unreached;
  {
    const HeldVersion held(db);
    bytes_before = bytes_of(all_tables(held));
    first_written = held.next_file;
    if (level_ == 0) first_new_table_ = held.next_file;
    while (last > 1 && overlapping(held, last, from_, to_).empty()) last -= 1;
    for (const FileMetaData* table : overlapping(held, last, from_, to_)) {
      if (table->number >= first_new_table_) continue;
      unreached.push_back(table->smallest.user_key().ToString());
    }
  }
  if (level_ < last) {
    const Slice from(from_), to(to_);
    db.TEST_CompactRange(level_, &from, &to);
    level_ += 1;
  } else {
    for (const Slice key : unreached) db.TEST_CompactRange(last, &key, &key, /*in_place=*/true);
    level_ = kNoLevel;
  }
  const HeldVersion held(db);
  const Tables tables = all_tables(held);
  step.written = bytes_of(tables, first_written);
  step.freed = bytes_before - std::min(bytes_before, bytes_of(tables));
  const leveldb::MutexLock locked(&Internals::lock(db));
  return Internals::background_error(db);
}

}  // namespace themis::store
