// Walks over the keys that one source has in a range. A walk never stands outside the range, and
// its keys and values stay valid after it has moved on.
#pragma once

#include "sources.h"

namespace themis::store {

struct WalkedRange {
  Slice from, to;  // `to` is not in the range
  bool is_reverse;
  // All keys of the range begin with the same bytes.
  size_t shared_bytes;
};

// `seek` and `step` return false at the end of the range, and after giving up.
class MemtableWalk {
 public:
  MemtableWalk(const MemtableView& view, const WalkedRange& range, Effort& effort)
      : view_(view), range_(range), effort_(effort) {}

  bool seek() {
    search<Stop::kAtKey>(range_.is_reverse ? range_.to : range_.from);
    return range_.is_reverse ? settle_backwards() : settle_forwards();
  }

  bool step() {
    if (range_.is_reverse) return settle_backwards();
    // A key that is written often has thousands of versions.
    constexpr int kVersionsPassedMax = 8;
    for (int passed = 0; is_at(key_); passed += 1) {
      if (passed < kVersionsPassedMax) advance();
      else search<Stop::kAfterKey>(key_);
    }
    return settle_forwards();
  }

  SplitKey key() const { return {Slice(), key_}; }
  Found found() const { return found_in(entry()); }
  // Of the key after the range's shared bytes. The key's tag pads it.
  uint64_t head() const {
    return head_of_padded(key_.data() + range_.shared_bytes, key_.size() - range_.shared_bytes);
  }

 private:
  enum class Stop { kAtKey, kAfterKey };

  MemtableEntry entry() const { return MemtableEntry(node_->key); }
  bool is_at(Slice key) const { return node_ != nullptr && entry().key() == key; }
  bool is_visible() const { return entry().sequence() <= view_.sequence; }

  void advance() {
    node_ = node_->Next(0);
    effort_.spend(Effort::kMemtableStep);
  }

  // SkipList::FindGreaterOrEqual without its two virtual calls for each comparison.
  template <Stop stop>
  void search(Slice key) {
    const auto is_passed = [key](const Internals::ListNode& node) {
      const int order = MemtableEntry(node.key).key().compare(key);
      return stop == Stop::kAtKey ? order < 0 : order <= 0;
    };
    effort_.spend(Effort::kSearch);
    before_ = Internals::list_head(*view_.table);
    node_ = nullptr;
    for (int level = Internals::list_height(*view_.table) - 1; level >= 0; level -= 1) {
      const Internals::ListNode* const compared = node_;
      node_ = before_->Next(level);
      while (node_ != nullptr && node_ != compared && is_passed(*node_)) {
        before_ = node_;
        node_ = node_->Next(level);
      }
    }
  }

  bool settle_forwards() {
    for (; node_ != nullptr && effort_.may_go_on(); advance()) {
      key_ = entry().key();
      if (key_.compare(range_.to) >= 0) return false;
      if (!is_visible()) continue;
      // An entry lies right before its node.
      const auto next = reinterpret_cast<uintptr_t>(node_->Next(0));
      prefetch(reinterpret_cast<const void*>(next - 128), 192);
      return true;
    }
    return false;
  }

  // The list has no links backwards. The search for a key's newest version also finds the next key.
  bool settle_backwards() {
    while (before_ != Internals::list_head(*view_.table) && effort_.may_go_on()) {
      key_ = MemtableEntry(before_->key).key();
      if (key_.compare(range_.from) < 0) return false;
      for (search<Stop::kAtKey>(key_); is_at(key_) && effort_.may_go_on(); advance()) {
        if (is_visible()) return true;
      }
    }
    return false;
  }

  const MemtableView view_;
  const WalkedRange& range_;
  Effort& effort_;
  Slice key_;
  Internals::ListNode* node_ = nullptr;
  // The last node that the latest search has passed.
  Internals::ListNode* before_ = nullptr;
};

// A key whose versions lie in several blocks comes once for each. The first block has the newest.
class RunWalk {
 public:
  RunWalk(const Sources& sources, const Run& run, const WalkedRange& range)
      : sources_(sources), run_(run), range_(range), direction_(range.is_reverse ? -1 : 1) {}

  bool seek() {
    const Slice start = range_.is_reverse ? range_.to : range_.from;
    table_ = run_.first_reaching(start);
    const bool is_beyond = table_ == run_.count || table().smallest.user_key().compare(start) >= 0;
    if (range_.is_reverse && is_beyond) table_ -= 1;
    return enter_table(is_beyond ? nullptr : &start) && (at_ != end_ || next_block());
  }

  bool step() {
    at_ += direction_;
    if (at_ == end_ && !next_block()) return false;
    prefetch_long_value();
    return true;
  }

  SplitKey key() const { return block_->key(at_); }
  Found found() const { return block_->found(at_); }
  uint64_t head() const {
    const Slice rest = block_->rest(at_);
    __builtin_prefetch(rest.data() + 256 * direction_);
    if (prefix_bits_ >= 64) return prefix_head_;
    const uint64_t of_rest = head_of_padded(rest.data() + rest_shared_, rest.size() - rest_shared_);
    return prefix_head_ | of_rest >> prefix_bits_;
  }

  // For counts, which go forwards.
  CachedBlock& block() const { return *block_; }
  int position() const { return at_; }
  // Of the block's last key in the range.
  int last_position() const { return end_ - 1; }
  void move_to(int position) { at_ = position; }

 private:
  const FileMetaData& table() const { return *run_.tables[table_]; }

  bool give_up() {
    sources_.effort.give_up();
    return false;
  }

  // The value arrives while the merge's caller verifies and copies the previous one. The 64 bytes
  // after it have the next key. For short values, the prefetch in `head` is far enough ahead.
  void prefetch_long_value() const {
    constexpr size_t kBytesMin = 192, kBytesMax = 2048;
    const Slice value = found().value;
    if (value.size() >= kBytesMin) prefetch(value.data(), std::min(value.size() + 64, kBytesMax));
  }

  // Blocks lie anywhere in memory, so the processor does not foresee the next one.
  void prefetch_next_block() const {
    const auto [leaf, at] = path_[depth_ - 1];
    const uint32_t next = at + direction_;
    if (next < leaf->children && leaf->child(next) != nullptr) prefetch(leaf->child(next), 256);
  }

  // Indexes are unsigned, so one comparison finds both ends.
  bool next_block() {
    while (!is_last_block_) {
      while (depth_ > 0) {
        Step& step = path_[depth_ - 1];
        step.at += direction_;
        if (step.at < step.cached->node().count()) break;
        depth_ -= 1;
      }
      if (depth_ == 0) table_ += direction_;
      if (!(depth_ == 0 ? enter_table(nullptr) : descend(nullptr))) return false;
      if (at_ != end_) return true;
    }
    return false;
  }

  // Without `start`, these three take the first child in the walk's direction.
  bool enter_table(const Slice* start) {
    if (table_ >= run_.count || table().smallest.user_key().compare(range_.to) >= 0 ||
        table().largest.user_key().compare(range_.from) < 0) {
      return false;
    }
    sources_.effort.spend(Effort::kSearch);
    return push(sources_.tables.root(table()), start) && descend(start);
  }

  bool push(CachedNode* cached, const Slice* start) {
    if (cached == nullptr) return give_up();
    prefetch(cached, 512);
    const Node node = cached->node();
    const uint32_t first = range_.is_reverse ? node.count() - 1 : 0;
    const uint32_t at = start == nullptr ? first : node.find(*start, kNewestTag);
    path_[depth_++] = {cached, at};
    return at < node.count() || give_up();
  }

  bool descend(const Slice* start) {
    for (;;) {
      const auto [cached, at] = path_[depth_ - 1];
      if (cached->node().height() == 0) return enter(sources_.tables.block(table(), *cached, at));
      if (!push(sources_.tables.node(table(), *cached, at), start)) return false;
    }
  }

  bool enter(CachedBlock* next) {
    sources_.effort.spend(Effort::kSearch / 2);
    if (next == nullptr || !sources_.effort.may_go_on()) return false;
    if (next->newest_sequence() > sources_.sequence || !follows(*next)) return give_up();
    block_ = next;
    prefetch_next_block();
    const int low = next->lower_bound(range_.from).at;
    const int high = next->lower_bound(range_.to).at;
    at_ = range_.is_reverse ? high - 1 : low;
    end_ = range_.is_reverse ? low - 1 : high;
    is_last_block_ = range_.is_reverse ? low > 0 : high < next->count();

    Slice prefix = next->prefix();
    const size_t prefix_shared = std::min(prefix.size(), range_.shared_bytes);
    prefix.remove_prefix(prefix_shared);
    rest_shared_ = range_.shared_bytes - prefix_shared;
    prefix_head_ = head_of_padded(prefix.data(), prefix.size());
    prefix_bits_ = 8 * prefix.size();
    return true;
  }

  // Blocks out of order could make a scan repeat itself for ever.
  bool follows(const CachedBlock& next) const {
    if (block_ == nullptr) return true;
    const CachedBlock& lower = range_.is_reverse ? next : *block_;
    const CachedBlock& upper = range_.is_reverse ? *block_ : next;
    return compare(lower.key(lower.count() - 1), upper.key(0)) <= 0;
  }

  struct Step {
    CachedNode* cached;
    uint32_t at;
  };

  const Sources& sources_;
  const Run run_;
  const WalkedRange& range_;
  const int direction_;
  CachedBlock* block_ = nullptr;
  int at_ = 0, end_ = 0;
  bool is_last_block_ = false;
  // A head begins with the block's prefix after the range's shared bytes, and goes on in the rest.
  uint64_t prefix_head_ = 0;
  size_t prefix_bits_ = 0, rest_shared_ = 0;
  size_t table_ = 0, depth_ = 0;
  Step path_[kHeights];
};

}  // namespace themis::store
