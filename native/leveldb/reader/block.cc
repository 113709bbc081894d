// Decodes and searches data blocks.
#include "../leveldb.h"

#include "../index_node.h"
#include "block.h"

namespace themis::store {

namespace {

// The keys of a block, written out. Long shared prefixes make them far longer than the block.
constexpr size_t kKeysBytesMax = 128 * 1024;

uint32_t short_head_of(Slice key) { return static_cast<uint32_t>(head_of(key) >> 32); }

Found found_in(const leveldb::ParsedInternalKey& key, Slice value) {
  return {key.type == leveldb::kTypeValue ? Found::kValue : Found::kDeleted, value};
}

}  // namespace

CachedBlock::Position CachedBlock::lower_bound(Slice key) const {
  if (!key.starts_with(prefix())) return {key.compare(prefix()) < 0 ? 0 : count(), false};
  key.remove_prefix(prefix_bytes_);
  const uint32_t head = short_head_of(key);
  const uint32_t* const all = heads();
  int low = 0, high = count();
  while (low < high) {
    const int at = (low + high) / 2;
    const int order = all[at] == head ? rest(at).compare(key) : all[at] < head ? -1 : 1;
    if (order == 0) return {at, true};
    if (order < 0) low = at + 1;
    else high = at;
  }
  return {low, false};
}

void CachedBlock::prefetch_entry(Slice key) const {
  if (key.size() < prefix_bytes_) return;
  key.remove_prefix(prefix_bytes_);
  const uint32_t head = short_head_of(key);
  const auto is_below = [head](uint32_t other) { return other < head; };
  const auto at = std::count_if(heads(), heads() + count_, is_below);
  prefetch(entry(static_cast<int>(at)), 256);
}

const BlockSummary& CachedBlock::summary(Effort& effort) {
  if (summary_.content != BlockSummary::kUnknown) return summary_;
  summary_.content = BlockSummary::kOtherValues;
  for (int at = 0; at < count(); at += 1) {
    summary_.has_deletions |= is_deletion(at);
    if (is_deletion(at)) continue;
    const Record record{found(at).value};
    effort.spend_on_checksum(key(at).size() + record.bytes.size());
    if (!record.is_sound(key(at))) return summary_;
    summary_.newest_version = std::max(summary_.newest_version, record.version());
    summary_.first_expiry_ms = std::min(summary_.first_expiry_ms, record.expiry_ms());
  }
  summary_.content = BlockSummary::kSoundRecords;
  return summary_;
}

// The format is that of table/block_builder.cc. The restart points at the end are not needed.
template <typename Visit>
bool BlockDecoder::each_entry(Slice block, Visit visit) {
  if (block.size() < sizeof(uint32_t)) return false;
  const uint64_t restarts = leveldb::DecodeFixed32(block.data() + block.size() - sizeof(uint32_t));
  const uint64_t trailer_bytes = (restarts + 1) * sizeof(uint32_t);
  if (restarts == 0 || trailer_bytes >= block.size()) return false;
  const char* const end = block.data() + block.size() - trailer_bytes;
  size_t key_bytes = 0;
  for (const char* at = block.data(); at < end;) {
    uint32_t shared = 0, rest = 0, value_bytes = 0;
    at = leveldb::GetVarint32Ptr(at, end, &shared);
    if (at != nullptr) at = leveldb::GetVarint32Ptr(at, end, &rest);
    if (at != nullptr) at = leveldb::GetVarint32Ptr(at, end, &value_bytes);
    if (at == nullptr || shared > key_bytes) return false;
    if (uint64_t{rest} + value_bytes > static_cast<uint64_t>(end - at)) return false;
    key_bytes = size_t{shared} + rest;
    if (key_.size() < key_bytes) key_.resize(key_bytes);
    std::memcpy(key_.data() + shared, at, rest);
    if (key_bytes < kTagBytes) return false;
    const uint64_t tag = leveldb::DecodeFixed64(key_.data() + key_bytes - kTagBytes);
    if ((tag & 0xff) > leveldb::kTypeValue) return false;
    const leveldb::ParsedInternalKey key(Slice(key_.data(), key_bytes - kTagBytes), tag >> 8,
                                         static_cast<leveldb::ValueType>(tag & 0xff));
    if (!visit(key, Slice(at + rest, value_bytes))) break;
    at += rest + value_bytes;
  }
  return true;
}

bool BlockDecoder::search(Slice block, Slice wanted, Found& found) {
  return each_entry(block, [&](const leveldb::ParsedInternalKey& key, Slice value) {
    const int order = key.user_key.compare(wanted);
    if (order == 0) found = found_in(key, value);
    return order < 0;
  });
}

std::string BlockDecoder::first_key(Slice block) {
  std::string first;
  each_entry(block, [&](const leveldb::ParsedInternalKey& key, Slice) {
    leveldb::AppendInternalKey(&first, key);
    return false;
  });
  return first;
}

LooseItem<CachedBlock> BlockDecoder::decode(Slice block) {
  keys_.clear();
  entries_.clear();
  leveldb::SequenceNumber newest = 0;
  bool is_usable = true;
  const auto add = [&](const leveldb::ParsedInternalKey& key, Slice value) {
    const Slice user_key = key.user_key;
    const int order = entries_.empty() ? 1 : user_key.compare(key_of(entries_.back()));
    newest = std::max(newest, key.sequence);
    if (order > 0) {
      entries_.push_back({keys_.size(), user_key.size(), found_in(key, value)});
      keys_.append(user_key.data(), user_key.size());
    }
    is_usable =
        order >= 0 && user_key.size() < CachedBlock::kDeletion && keys_.size() <= kKeysBytesMax;
    return is_usable;
  };
  return each_entry(block, add) && is_usable ? lay_out(newest) : nullptr;
}

LooseItem<CachedBlock> BlockDecoder::lay_out(leveldb::SequenceNumber newest) const {
  const size_t count = entries_.size();
  const size_t prefix_bytes = shared_bytes(key_of(entries_.front()), key_of(entries_.back()));
  const size_t heads_at = CachedBlock::heads_at(prefix_bytes);
  const size_t offsets_at = heads_at + count * sizeof(uint32_t);
  const size_t entries_at = offsets_at + (count + 1) * sizeof(uint16_t);
  size_t end = entries_at;
  for (const Entry& entry : entries_) {
    end += sizeof(uint16_t) + entry.key_bytes - prefix_bytes + entry.found.value.size();
  }
  if (end > UINT16_MAX) return nullptr;

  char* const start = static_cast<char*>(operator new(end + kHeadBytes));
  LooseItem<CachedBlock> block(new (start) CachedBlock);
  block->bytes = static_cast<uint32_t>(end + kHeadBytes);
  block->count_ = static_cast<uint16_t>(count);
  block->prefix_bytes_ = static_cast<uint16_t>(prefix_bytes);
  block->newest_sequence_ = newest;
  std::memcpy(start + sizeof(CachedBlock), keys_.data(), prefix_bytes);
  auto* head = reinterpret_cast<uint32_t*>(start + heads_at);
  auto* offset = reinterpret_cast<uint16_t*>(start + offsets_at);
  char* next = start + entries_at;
  for (const Entry& entry : entries_) {
    Slice rest = key_of(entry);
    rest.remove_prefix(prefix_bytes);
    const auto [kind, value] = entry.found;
    const auto word =
        static_cast<uint16_t>(rest.size() | (kind == Found::kDeleted ? CachedBlock::kDeletion : 0));
    *head++ = short_head_of(rest);
    *offset++ = static_cast<uint16_t>(next - start);
    std::memcpy(next, &word, sizeof word);
    next = std::copy_n(rest.data(), rest.size(), next + sizeof word);
    next = std::copy_n(value.data(), value.size(), next);
  }
  *offset = static_cast<uint16_t>(end);
  std::memset(next, 0, kHeadBytes);
  return block;
}

}  // namespace themis::store
