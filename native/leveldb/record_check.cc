// Reads past the cache of blocks, which it would only flood.
#include "record_check.h"

#include <algorithm>
#include <vector>

#include "environment.h"
#include "internals.h"
#include "reader/record.h"
#include "state_keys.h"

namespace themis::store {

using leveldb::Status;

namespace {

// Holds the path from the root of one index tree to a leaf.
constexpr size_t kNodeCacheBytes = 256 * 1024;

leveldb::ReadOptions uncached() {
  leveldb::ReadOptions options = read_options();
  options.fill_cache = false;
  return options;
}

void count(Slice key, const Record& record, uint64_t now_ms, RecordTotals& totals) {
  const uint64_t expiry_ms = record.expires() ? record.expiry_ms() : 0;
  const auto seed = static_cast<uint32_t>(key.size() + expiry_ms + (expiry_ms >> 32));
  const uint32_t product = Record::crc(record.value(), Record::crc(key, seed)) * 0x9e3779b1;
  totals.digest = static_cast<uint32_t>(totals.digest + (product ^ (product >> 15)));
  totals.entries += 1;
  totals.bytes += key.size() + record.value().size();
  if (record.expiry_ms() <= now_ms) totals.expired += 1;
}

// 00 FF stands for 00, and 00 00 ends the key.
std::string unescaped(Slice escaped) {
  std::string key;
  for (size_t at = 0; at + 1 < escaped.size(); at += escaped[at] == 0 ? 2 : 1) {
    if (escaped[at] == 0 && escaped[at + 1] == 0) break;
    key.push_back(escaped[at]);
  }
  return key;
}

bool has_checksum(Slice record, Slice seed) {
  if (record.size() < Record::kCrcBytes) return false;
  const uint32_t stored = leveldb::DecodeFixed32(record.data());
  record.remove_prefix(Record::kCrcBytes);
  return Record::crc(record, Record::crc(seed, 0)) == stored;
}

bool is_sound(Slice key, Slice record) {
  if (key.size() < 2 || key[0] != kListByte) return Record{record}.is_sound({{}, key});
  const std::string rest(key.data() + 2, key.size() - 2);
  switch (key[1]) {
    case kMetaTag:
      return has_checksum(record, {});
    case kHistoryTag:
    case kVersionsTag:
      return has_checksum(record, unescaped(rest));
    case kBlobTag:
      // The number is big-endian in the key, and little-endian in the checksum.
      return has_checksum(record, std::string(rest.rbegin(), rest.rend()));
    default:
      return true;
  }
}

}  // namespace

Status check_records(const Store& store, Slice from, Slice to, uint64_t bytes_max, uint64_t now_ms,
                     RecordStep& step) {
  const std::unique_ptr<leveldb::Iterator> at(store.db().NewIterator(uncached()));
  uint64_t bytes = 0;
  for (at->Seek(from); at->Valid() && at->key().compare(to) < 0; at->Next()) {
    const Slice key = at->key();
    const Record record{at->value()};
    const bool is_wrong = !record.is_sound({{}, key});
    if (is_wrong || bytes > bytes_max) {
      step.end = is_wrong ? CheckEnd::kWrongRecord : CheckEnd::kMoreFollow;
      step.key = key.ToString();
      break;
    }
    bytes += key.size() + record.bytes.size();
    if (record.is_blob()) {
      append_entry(step.blobs, key, record.bytes);
    } else {
      count(without_escape(key), record, now_ms, step.totals);
    }
  }
  return at->status();
}

std::string middle_key(const Store& store) {
  const HeldVersion held(static_cast<DBImpl&>(store.db()));
  std::vector<Slice> starts;
  for (int level = 0; level < leveldb::config::kNumLevels; level += 1) {
    for (const leveldb::FileMetaData* table : Internals::tables(*held.tables, level)) {
      const Slice start = table->smallest.user_key();
      if (!is_reserved(start)) starts.push_back(start);
    }
  }
  std::sort(starts.begin(), starts.end(), [](Slice a, Slice b) { return a.compare(b) < 0; });
  return starts.empty() ? std::string() : starts[starts.size() / 2].ToString();
}

Status check_table(const std::string& folder, uint64_t number, uint64_t table_bytes,
                   uint64_t& wrong_records) {
  const std::unique_ptr<FolderEnvironment> environment =
      new_environment(std::shared_ptr<leveldb::Cache>(leveldb::NewLRUCache(kNodeCacheBytes)));
  const leveldb::InternalKeyComparator order(leveldb::BytewiseComparator());
  leveldb::Options options;
  options.env = environment.get();
  options.comparator = &order;
  options.paranoid_checks = true;
  leveldb::TableCache tables(folder, &options, 1);
  const std::unique_ptr<leveldb::Iterator> at(tables.NewIterator(uncached(), number, table_bytes));
  std::string before;
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    leveldb::ParsedInternalKey entry;
    if (!ParseInternalKey(at->key(), &entry)) {
      return Status::Corruption("a key of a table is malformed");
    }
    if (!before.empty() && leveldb::ExtractUserKey(before) == entry.user_key) continue;
    before.assign(at->key().data(), at->key().size());
    if (entry.type == leveldb::kTypeValue && !is_sound(entry.user_key, at->value())) {
      wrong_records += 1;
    }
  }
  return at->status();
}

}  // namespace themis::store
