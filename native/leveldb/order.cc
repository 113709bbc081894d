// The patch 50 and the reader call these.
#include "order.h"

#include "internals.h"
// After the header that silences their warnings.
#include "db/filename.h"
#include "util/coding.h"

namespace themis::store {

using leveldb::ParsedInternalKey;
using leveldb::Slice;
using leveldb::Status;
using leveldb::config::kNumLevels;

constexpr size_t kNumberBytes = 8;

void add_order_mark(leveldb::VersionEdit& edit, uint64_t manifest, const std::string& mark) {
  std::string pointer;
  leveldb::PutFixed64(&pointer, manifest);
  edit.SetCompactPointer(kNumLevels - 1, {pointer + mark, 0, leveldb::kTypeValue});
}

std::string read_order_mark(const std::string& pointer, const std::string& manifest_name,
                            const leveldb::Version& tables) {
  uint64_t manifest = 0;
  leveldb::FileType type;
  ParsedInternalKey stored;
  if (leveldb::ParseFileName(manifest_name, &manifest, &type) &&
      ParseInternalKey(pointer, &stored) && stored.user_key.size() >= kNumberBytes &&
      leveldb::DecodeFixed64(stored.user_key.data()) == manifest) {
    stored.user_key.remove_prefix(kNumberBytes);
    return stored.user_key.ToString();
  }
  for (int level = 0; level < kNumLevels; level += 1) {
    if (tables.NumFiles(level) > 0) return {};
  }
  return {kWhollyOrdered};
}

void NewestVersion::offer(void* newest, const Slice& internal_key, const Slice& value) {
  NewestVersion& self = *static_cast<NewestVersion*>(newest);
  ParsedInternalKey entry;
  if (self.kind_ == Kind::kMalformed || !ParseInternalKey(internal_key, &entry)) {
    self.kind_ = Kind::kMalformed;
  } else if (entry.user_key == self.key_ && entry.sequence >= self.sequence_) {
    self.kind_ = entry.type == leveldb::kTypeValue ? Kind::kValue : Kind::kAbsent;
    self.sequence_ = entry.sequence;
    self.value_.assign(value.data(), value.size());
  }
}

Status NewestVersion::result(leveldb::ValueSink& value) const {
  if (kind_ == Kind::kMalformed) return Status::Corruption("a key of a table is malformed");
  if (kind_ == Kind::kAbsent) return Status::NotFound(Slice());
  value.assign(value_.data(), value_.size());
  return Status::OK();
}

}  // namespace themis::store
