// The patches 92 to 94 call these.
#include "sorted_input.h"

#include <memory>

#include "flush_iterator.h"
#include "internals.h"
#include "levels.h"
#include "state_keys.h"

namespace themis::store {

using leveldb::ExtractUserKey;
using leveldb::FileMetaData;
using leveldb::Slice;
using leveldb::config::kNumLevels;

namespace {

// Less than this part of a memtable or table is cheaper to compact than to keep in its own file.
constexpr uint64_t kSmallestPart = 64;

class PartIterator : public FlushIterator {
 public:
  PartIterator(leveldb::Iterator* all, bool wants_reserved)
      : FlushIterator(all), wants_reserved_(wants_reserved) {}

  bool Valid() const override {
    return all_->Valid() && is_reserved(ExtractUserKey(key())) == wants_reserved_;
  }
  void SeekToFirst() override {
    const Slice first = wants_reserved_ ? kReservedStart : "";
    all_->Seek(leveldb::LookupKey(first, leveldb::kMaxSequenceNumber).internal_key());
  }

 private:
  const bool wants_reserved_;
};

bool begins_a_table(leveldb::Version& tables, Slice first, Slice last) {
  for (int level = 0; level < kNumLevels; level += 1) {
    for (const FileMetaData* table : Internals::tables(tables, level)) {
      const Slice start = table->smallest.user_key();
      if (start.compare(first) >= 0 && start.compare(last) <= 0) return true;
    }
  }
  return false;
}

// The tables from `first` on that fit into one, without spanning the start of the reserved keys.
size_t count_fitting(const std::vector<FileMetaData*>& tables, size_t first, uint64_t bytes_max) {
  const bool are_reserved = is_reserved(tables[first]->smallest.user_key());
  uint64_t bytes = tables[first]->file_size;
  size_t end = first + 1;
  for (; end < tables.size(); end += 1) {
    bytes += tables[end]->file_size;
    if (bytes > bytes_max || is_reserved(tables[end]->largest.user_key()) != are_reserved) break;
  }
  return end - first;
}

}  // namespace

bool is_sorted_input(MemTable& memtable, leveldb::Version& tables,
                     const leveldb::Options& options) {
  const std::unique_ptr<leveldb::Iterator> at(memtable.NewIterator());
  at->Seek(leveldb::LookupKey(kReservedStart, leveldb::kMaxSequenceNumber).internal_key());
  if (!at->Valid()) return false;
  at->Prev();
  if (!at->Valid()) return false;
  // Keys stay in place as long as their memtable.
  const Slice last = ExtractUserKey(at->key());
  at->SeekToFirst();
  if (begins_a_table(tables, ExtractUserKey(at->key()), last)) return false;

  uint64_t bytes = 0;
  for (Slice key = ExtractUserKey(at->key()); !is_reserved(key);) {
    if (leveldb::ExtractValueType(at->key()) != leveldb::kTypeValue) return false;
    bytes += at->key().size() + at->value().size();
    at->Next();
    const Slice next = ExtractUserKey(at->key());
    if (next == key) return false;
    key = next;
  }
  return bytes >= options.write_buffer_size / kSmallestPart;
}

leveldb::Iterator* part_of(leveldb::Iterator* all, MemtablePart part) {
  return part == MemtablePart::kAll ? all : new PartIterator(all, part == MemtablePart::kReserved);
}

Gaps::Gaps(const leveldb::Compaction& compaction)
    : table_bytes_min_(compaction.MaxOutputFileSize() / kSmallestPart), ends_{kReservedStart} {
  // Several tables that fall into a single one are sorted input between older keys.
  if (compaction.num_input_files(0) < 2 || compaction.num_input_files(1) != 1) return;
  Slice last;
  for (int i = 0; i < compaction.num_input_files(0); i += 1) {
    const Slice end = compaction.input(0, i)->largest.user_key();
    if (!is_reserved(end) && end.compare(last) > 0) last = end;
  }
  ends_.push_back(last.ToString() + '\0');
}

bool Gaps::ends_table_before(Slice internal_key, uint64_t table_bytes) {
  // A compaction keeps a malformed key.
  if (internal_key.size() < kTagBytes) return false;
  const size_t ahead = ends_.size();
  while (!ends_.empty() && ExtractUserKey(internal_key).compare(ends_.back()) >= 0) {
    ends_.pop_back();
  }
  return ends_.size() < ahead && table_bytes >= table_bytes_min_;
}

Join next_join(const std::vector<FileMetaData*>* files, const leveldb::Options& options,
               size_t surplus_max) {
  Join longest;
  size_t surplus = 0;
  const uint64_t bytes_max = table_bytes(files, options);
  for (int level = kNumLevels - 1; level > 0; level -= 1) {
    for (size_t first = 0; first < files[level].size();) {
      const size_t count = count_fitting(files[level], first, bytes_max);
      if (count > longest.count) longest = {level, first, count};
      surplus += count - 1;
      first += count;
    }
  }
  return surplus > surplus_max ? longest : Join();
}

leveldb::Status join_tables(leveldb::DB& opened, bool& has_joined) {
  DBImpl& db = static_cast<DBImpl&>(opened);
  Join join;
  std::string first, last;
  {
    const HeldVersion held(db);
    const std::vector<FileMetaData*>* levels = &Internals::tables(*held.tables, 0);
    join = next_join(levels, Internals::options(db), kSurplusTablesAtRest);
    has_joined = join.count > 0;
    if (!has_joined) return leveldb::Status::OK();
    first = levels[join.level][join.first]->smallest.user_key().ToString();
    last = levels[join.level][join.first + join.count - 1]->largest.user_key().ToString();
  }
  const Slice from(first), to(last);
  db.TEST_CompactRange(join.level, &from, &to, /*in_place=*/true);
  const leveldb::MutexLock locked(&Internals::lock(db));
  return Internals::background_error(db);
}

}  // namespace themis::store
