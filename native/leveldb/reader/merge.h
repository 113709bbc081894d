// The keys of all sources in a range, each with its newest version. The walks stay sorted by their
// next key, and most comparisons need only the heads of two keys.
#pragma once

#include "../order.h"
#include "walks.h"

namespace themis::store {

class Merge {
 public:
  struct Entry {
    SplitKey key;
    Found found;
  };

  // Begins another range, in the memory of the last one. `from` is below `to`.
  void seek(const Sources& sources, Slice from, Slice to, bool is_reverse) {
    effort_ = &sources.effort;
    range_ = {from, to, is_reverse, shared_bytes(from, to)};
    heads_.clear();
    memtables_.clear();
    runs_.clear();
    if (!is_in_order(sources.version.order_mark, to)) return effort_->give_up();
    for (const MemtableView& view : sources.memtables) {
      memtables_.emplace_back(view, range_, *effort_);
    }
    for (const Run& run : sources.tables.runs()) runs_.emplace_back(sources, run, range_);
    for (MemtableWalk& walk : memtables_) {
      if (walk.seek()) add({walk.head(), heads_.size(), &walk, nullptr});
    }
    for (RunWalk& walk : runs_) {
      if (walk.seek()) add({walk.head(), heads_.size(), nullptr, &walk});
    }
  }

  // A walk that has given up may hide newer versions.
  bool has_next() const { return !heads_.empty() && !effort_->has_given_up(); }
  SplitKey next_key() const { return heads_.back().key(); }

  Entry take() {
    const Head newest = heads_.back();
    Entry entry = {newest.key(), newest.found()};
    for (step(); has_next() && heads_.back().head == newest.head; step()) {
      if (compare(next_key(), entry.key) != 0) break;
      // Backwards, a run gives the older versions of a key first.
      if (range_.is_reverse && heads_.back().age == newest.age) entry.found = newest.found();
    }
    return entry;
  }

  // Forwards only. Passes over the next keys while each lies in just one source, and in a block
  // whose summary `admits` accepts. Returns how many have a value. The last key of a block is left
  // to `take`, since the next block may repeat it.
  template <typename Admits>
  size_t count_in_blocks(Admits admits) {
    size_t values = 0;
    while (heads_.back().run != nullptr && !effort_->is_spent()) {
      Head& next = heads_.back();
      RunWalk& walk = *next.run;
      CachedBlock& block = walk.block();
      const Head* const second = heads_.size() > 1 ? &next - 1 : nullptr;
      const int last = walk.last_position();
      int at = walk.position();
      if (at == last) break;
      if (next.admitted != &block) {
        const BlockSummary& summary = block.summary(*effort_);
        if (!admits(summary)) break;
        next.admitted = &block;
        if (!summary.has_deletions && (!second || compare(block.key(last), second->key()) < 0)) {
          walk.move_to(last);
          next.head = walk.head();
          return values + last - at;
        }
      }
      const uint64_t bound = second == nullptr ? UINT64_MAX : second->head;
      if (next.head == bound) break;
      uint64_t head = 0;
      do {
        values += !block.is_deletion(at);
        walk.move_to(++at);
        head = walk.head();
        effort_->spend(Effort::kTableStep);
      } while (at < last && head < bound);
      next.head = head;
      sort_last();
    }
    return values;
  }

 private:
  // One of the two walks is set.
  struct Head {
    SplitKey key() const { return run != nullptr ? run->key() : memtable->key(); }
    Found found() const { return run != nullptr ? run->found() : memtable->found(); }

    uint64_t head;
    // The lowest is that of the newest source.
    size_t age;
    MemtableWalk* memtable;
    RunWalk* run;
    const CachedBlock* admitted = nullptr;
  };

  void add(const Head& head) {
    heads_.push_back(head);
    sort_last();
  }

  void step() {
    Head& next = heads_.back();
    effort_->spend(Effort::kTableStep);
    if (!(next.run != nullptr ? next.run->step() : next.memtable->step())) return heads_.pop_back();
    next.head = next.run != nullptr ? next.run->head() : next.memtable->head();
    sort_last();
  }

  bool precedes(const Head& one, const Head& other) const {
    if (one.head != other.head) return (one.head < other.head) != range_.is_reverse;
    effort_->spend(Effort::kTableStep + one.key().size() / 16);
    const int order = compare(one.key(), other.key());
    return order == 0 ? one.age < other.age : (order < 0) != range_.is_reverse;
  }

  void sort_last() {
    for (Head* at = &heads_.back(); at > heads_.data() && !precedes(at[0], at[-1]); at -= 1) {
      std::swap(at[0], at[-1]);
    }
  }

  Effort* effort_ = nullptr;
  WalkedRange range_ = {};
  std::vector<MemtableWalk> memtables_;
  std::vector<RunWalk> runs_;
  // The walks that have keys left. The last has the next key.
  std::vector<Head> heads_;
};

}  // namespace themis::store
