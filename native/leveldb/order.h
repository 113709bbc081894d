// The order of levels: a get stops at the first level that has its key, so no version of a key may
// lie above a newer one. An unpatched LevelDB breaks that order (patches/20-*). Ours keeps it, but
// trusts it only as far as it has verified it. For the other keys a get reads all levels and takes
// the highest sequence number, and compactions keep deletions.
//
// The *mark* says how far that is:
//
//   empty         no key is verified
//   'p' | key     the keys below this one are verified
//   'w' | key     all keys are verified; a later pass of the audit continues at this key
//
// Each edit of the MANIFEST stores the mark as the compact pointer of the last level, which LevelDB
// never uses, after the number of that MANIFEST (u64, little-endian). Another LevelDB copies the
// pointer into a MANIFEST with a higher number when it opens the folder, and so cancels the mark.
#pragma once

#include "leveldb.h"

#include <cstdint>
#include <string>

namespace leveldb {
class Version;
class VersionEdit;
}  // namespace leveldb

namespace themis::store {

inline constexpr char kPartOrdered = 'p';
inline constexpr char kWhollyOrdered = 'w';

inline bool is_in_order(const std::string& mark, const leveldb::Slice& key) {
  if (mark.empty()) return false;
  return mark[0] == kWhollyOrdered || key.compare({mark.data() + 1, mark.size() - 1}) < 0;
}

void add_order_mark(leveldb::VersionEdit& edit, uint64_t manifest, const std::string& mark);
// The mark of `tables`, which were read from the MANIFEST of that name with this compact pointer.
std::string read_order_mark(const std::string& pointer, const std::string& manifest_name,
                            const leveldb::Version& tables);

// Keeps the version with the highest sequence number of those that the tables offer for a key.
class NewestVersion {
 public:
  explicit NewestVersion(const leveldb::Slice& key) : key_(key) {}
  static void offer(void* newest, const leveldb::Slice& internal_key, const leveldb::Slice& value);
  leveldb::Status result(leveldb::ValueSink& value) const;

 private:
  const leveldb::Slice key_;
  enum class Kind { kAbsent, kValue, kMalformed } kind_ = Kind::kAbsent;
  uint64_t sequence_ = 0;
  std::string value_;
};

}  // namespace themis::store
