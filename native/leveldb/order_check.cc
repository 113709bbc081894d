// Merges the levels by key, and compares the sequence numbers of the keys that several have.
#include "order_check.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "internals.h"
#include "levels.h"
#include "order.h"

namespace themis::store {

using leveldb::ParsedInternalKey;
using leveldb::SequenceNumber;
using leveldb::Slice;
using leveldb::Status;

namespace {

// A seek reads about one block, so a shorter way is stepped through.
constexpr uint64_t kSeekBytes = 4096;

// A table of level 0, or another level: entries by key, and the newest version of a key first.
class Run {
 public:
  Run(leveldb::Iterator* entries, uint64_t& read_bytes) : entries_(entries), bytes_(&read_bytes) {}

  bool is_valid() const { return is_valid_; }
  Slice key() const { return entry_.user_key; }
  SequenceNumber sequence() const { return entry_.sequence; }
  Status status() const {
    return is_valid_ || !entries_->Valid() ? entries_->status()
                                           : Status::Corruption("a key of a table is malformed");
  }

  void seek(Slice key) {
    *bytes_ += kSeekBytes;
    entries_->Seek(leveldb::LookupKey(key, leveldb::kMaxSequenceNumber).internal_key());
    parse();
  }
  void next() {
    *bytes_ += entries_->key().size() + entries_->value().size();
    entries_->Next();
    parse();
  }
  void skip_to(Slice wanted) {
    for (const uint64_t end = *bytes_ + kSeekBytes; is_valid_ && key().compare(wanted) < 0;) {
      *bytes_ < end ? next() : seek(wanted);
    }
  }

 private:
  void parse() { is_valid_ = entries_->Valid() && ParseInternalKey(entries_->key(), &entry_); }

  std::unique_ptr<leveldb::Iterator> entries_;
  uint64_t* bytes_;
  ParsedInternalKey entry_;
  bool is_valid_ = false;
};

// In the order in which a get reads them.
std::vector<Run> runs_of(leveldb::Version& tables, uint64_t& read_bytes) {
  leveldb::ReadOptions options = read_options();
  options.fill_cache = false;
  std::vector<leveldb::Iterator*> all;
  tables.AddIterators(options, &all);
  // The first iterators are those of these tables.
  std::vector<leveldb::FileMetaData*> top;
  tables.GetOverlappingInputs(0, nullptr, nullptr, &top);
  std::vector<size_t> order(all.size());
  for (size_t i = 0; i < all.size(); i += 1) order[i] = i;
  std::sort(order.begin(), order.begin() + top.size(),
            [&top](size_t a, size_t b) { return top[a]->number > top[b]->number; });
  std::vector<Run> runs;
  for (const size_t i : order) runs.emplace_back(all[i], read_bytes);
  return runs;
}

// Moves all runs past the key. Returns whether each of its versions is older than those above.
bool pass_key(std::vector<Run>& runs, Slice key) {
  bool is_ordered = true;
  SequenceNumber above = leveldb::kMaxSequenceNumber;
  for (Run& run : runs) {
    for (run.skip_to(key); run.is_valid() && run.key() == key; run.next()) {
      if (run.sequence() > above) is_ordered = false;
      above = run.sequence();
    }
  }
  return is_ordered;
}

// Moves `key` to the first key that is not verified.
Status verify(leveldb::Version& tables, uint64_t bytes_max, std::string& key, OrderStep& step) {
  std::vector<Run> runs = runs_of(tables, step.bytes);
  if (runs.size() > 1) {
    for (Run& run : runs) run.seek(key);
  }
  for (bool is_first = true;; is_first = false) {
    // The last run has most keys, and hides none.
    const Run* lowest = nullptr;
    for (size_t i = 0; i + 1 < runs.size(); i += 1) {
      const Run& run = runs[i];
      if (run.is_valid() && (lowest == nullptr || run.key().compare(lowest->key()) < 0)) {
        lowest = &run;
      }
    }
    step.ends_pass = lowest == nullptr;
    key = step.ends_pass ? std::string() : lowest->key().ToString();
    if (step.ends_pass || (!is_first && step.bytes >= bytes_max)) break;
    step.has_fixed = !pass_key(runs, key);
    if (step.has_fixed) break;
  }
  for (const Run& run : runs) {
    if (!run.status().ok()) return run.status();
  }
  return Status::OK();
}

}  // namespace

Status check_order(const Store& store, uint64_t bytes_max, OrderStep& step) {
  DBImpl& db = static_cast<DBImpl&>(store.db());
  {
    const HeldVersion held(db);
    const std::string before = held.order_mark;
    std::string key = before.empty() ? before : before.substr(1);
    const Status status = verify(*held.tables, bytes_max, key, step);
    if (!status.ok()) return status;
    const bool is_whole = step.ends_pass || (!before.empty() && before[0] == kWhollyOrdered);
    const leveldb::MutexLock locked(&Internals::lock(db));
    std::string& mark = Internals::versions(db).order_mark;
    // Another handle may have taken a step meanwhile.
    if (mark == before) mark = (is_whole ? kWhollyOrdered : kPartOrdered) + key;
    Internals::schedule(db);
    if (!step.has_fixed) return status;
    step.fixed = key;
  }
  // From the top, so that all versions meet in one level. The next step verifies that.
  store.compact(step.fixed, step.fixed);
  // LevelDB reports a failed compaction to the next write only.
  return flush(db);
}

}  // namespace themis::store
