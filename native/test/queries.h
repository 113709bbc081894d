// Calls the reader of the event loop, as src/storage/state/kv/loop-reader.ts does.
#pragma once

#include "../leveldb/reader/reader.h"
#include "leveldb_fixture.h"

namespace themis::test {

using store::QueryKind;
using store::QueryStop;

class Queries {
 public:
  explicit Queries(double cache_bytes = 1 << 20) {
    memory->cache_bytes_max = cache_bytes;
    memory->version = 1e15;
    memory->keeps_blocks = 1;
  }

  // Reads a slice, and narrows the range to the rest. False if the reader gives up.
  bool slice(const store::Store& store, QueryKind kind, store::Range& range, size_t limit,
             const store::Snapshot* snapshot = nullptr) {
    memory->kind = kind;
    memory->is_reverse = range.is_reverse;
    memory->limit = limit;
    memory->from_bytes = range.from.size();
    memory->to_bytes = range.to.size();
    (range.from + range.to).copy(memory->keys, sizeof memory->keys);
    CHECK(reader->run(store, snapshot, *memory));
    if (memory->stop == QueryStop::kGaveUp) return false;
    if (!has_ended()) range.continue_at({memory->keys, memory->next_bytes});
    return true;
  }

  bool get(const store::Store& store, const std::string& key) {
    store::Range range = {key, "", true, false};
    return slice(store, QueryKind::kGet, range, 1);
  }

  bool has_ended() const {
    return memory->stop == QueryStop::kEnd || memory->stop == QueryStop::kEndAfterGap;
  }
  size_t count() const { return memory->count; }
  std::string key(size_t at) const {
    return bytes(at == 0 ? 0 : memory->entries[at - 1].value_end, memory->entries[at].key_end);
  }
  std::string value(size_t at) const {
    return bytes(memory->entries[at].key_end, memory->entries[at].value_end);
  }

  const std::unique_ptr<store::Reader> reader = store::Reader::create();
  const std::unique_ptr<store::QueryMemory> memory = std::make_unique<store::QueryMemory>();

 private:
  std::string bytes(size_t from, size_t to) const { return {memory->data + from, to - from}; }
};

}  // namespace themis::test
