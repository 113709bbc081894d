// Searches the sources for keys, from the newest source on.
#include "../leveldb.h"

#include "../order.h"
#include "../table_file.h"
#include "lookups.h"

namespace themis::store {

namespace {

// Takes the result of a get by LevelDB's own code.
class LevelDbGet : public leveldb::ValueSink {
 public:
  explicit LevelDbGet(const Sources& sources) : sources_(sources) {}

  void assign(const char* bytes, size_t length) override {
    if (length > kPeekedBytesMax) return sources_.effort.give_up();
    value_ = sources_.tables.copy_of({bytes, length});
  }

  Found result(const leveldb::Status& status) const {
    if (!status.ok() && !status.IsNotFound()) sources_.effort.give_up();
    return {status.ok() ? Found::kValue : Found::kDeleted, value_};
  }

 private:
  const Sources& sources_;
  Slice value_;
};

Found in_memtable(const Sources& sources, const MemtableView& view, const Lookup& lookup) {
  const char* const newest = view.table->index.find(lookup.key, lookup.hash);
  if (newest == nullptr) return {};
  if (MemtableEntry(newest).sequence() <= view.sequence) return found_in(MemtableEntry(newest));
  // The entry is of a batch that is still being written.
  LevelDbGet get(sources);
  leveldb::Status status;
  const leveldb::LookupKey key(lookup.key, view.sequence);
  return view.table->Get(key, &get, &status) ? get.result(status) : Found{};
}

// For tables that another LevelDB wrote: they have no index tree, and may be out of order.
Found in_foreign_tables(const Sources& sources, Slice user_key) {
  LevelDbGet get(sources);
  leveldb::Version::GetStats unused;
  const leveldb::LookupKey key(user_key, sources.sequence);
  sources.effort.spend(2 * Effort::kFileRead);
  return get.result(sources.version.Get(read_options(), key, &get, &unused));
}

void find_leaf(const Sources& sources, const Run& run, Lookup& lookup) {
  lookup.leaf = nullptr;
  lookup.block = nullptr;
  const size_t first = run.first_reaching(lookup.key);
  if (first == run.count || lookup.key.compare(run.tables[first]->smallest.user_key()) < 0) return;
  lookup.table = run.tables[first];
  CachedNode* cached = sources.tables.root(*lookup.table);
  if (cached == nullptr) {
    if (sources.effort.may_go_on()) lookup.found = in_foreign_tables(sources, lookup.key);
    return;
  }
  for (int height = cached->node().height(); height > 0; height -= 1) {
    const uint32_t at = cached->node().find(lookup.key, kNewestTag);
    if (at == cached->node().count()) return sources.effort.give_up();
    cached = sources.tables.node(*lookup.table, *cached, at);
    if (cached == nullptr) return;
  }
  lookup.leaf = cached;
  prefetch(cached, 896);
}

void find_block(const Sources& sources, Lookup& lookup) {
  CachedNode& leaf = *lookup.leaf;
  leaf.is_used = true;
  if (!leaf.node().may_have(lookup.hash)) return;
  const uint32_t at = leaf.node().find(lookup.key, kNewestTag);
  if (at == leaf.node().count()) return sources.effort.give_up();
  lookup.block = static_cast<CachedBlock*>(leaf.child(at));
  if (lookup.block != nullptr) prefetch(lookup.block, 384);
  else lookup.found = sources.tables.search(*lookup.table, leaf, at, lookup.key);
}

void find_entry(Lookup& lookup) {
  lookup.block->is_used = true;
  const auto [at, is_equal] = lookup.block->lower_bound(lookup.key);
  if (is_equal) lookup.found = lookup.block->found(at);
}

}  // namespace

void look_up(const Sources& sources, Lookup* first, size_t count) {
  const auto each_open = [&](auto step) {
    for (Lookup* one = first; one < first + count && !sources.effort.has_given_up(); one += 1) {
      if (one->found.kind == Found::kAbsent) step(*one);
    }
  };
  sources.effort.spend(count * Effort::kSearch);
  for (Lookup* one = first; one < first + count; one += 1) {
    one->found = {};
    one->hash = hash_of(one->key);
  }
  for (const MemtableView& view : sources.memtables) {
    each_open([&](Lookup& one) { one.found = in_memtable(sources, view, one); });
  }
  each_open([&](Lookup& one) {
    if (is_in_order(sources.version.order_mark, one.key)) return;
    one.found = in_foreign_tables(sources, one.key);
  });
  for (const Run& run : sources.tables.runs()) {
    each_open([&](Lookup& one) { find_leaf(sources, run, one); });
    each_open([&](Lookup& one) {
      if (one.leaf != nullptr) find_block(sources, one);
    });
    each_open([](Lookup& one) {
      if (one.block != nullptr) one.block->prefetch_entry(one.key);
    });
    each_open([](Lookup& one) {
      if (one.block != nullptr) find_entry(one);
    });
  }
}

}  // namespace themis::store
