// A current record of the state, as src/storage/state/records/state-record.ts defines it.
#pragma once

#include "../../kernel/kernel.h"
#include "key.h"

namespace themis::store {

// See state-key.ts.
inline Slice without_escape(Slice stored_key) {
  constexpr uint8_t kEscapeByte = 0xfe;
  const bool is_escaped = !stored_key.empty() && static_cast<uint8_t>(stored_key[0]) >= kEscapeByte;
  if (is_escaped) stored_key.remove_prefix(1);
  return stored_key;
}

struct Record {
  static constexpr size_t kCrcBytes = 4, kValueAt = 12, kExpiryBytes = 8;
  static constexpr uint8_t kBlob = 1, kExpiring = 2;
  static constexpr uint64_t kNever = UINT64_MAX;

  static uint32_t crc(Slice part, uint32_t before) {
    static const kernel::Crc32c crc32c = kernel::best_crc32c();
    return crc32c(reinterpret_cast<const uint8_t*>(part.data()), part.size(), before);
  }

  bool is_well_formed() const {
    if (bytes.size() < kValueAt || kind() > (kBlob | kExpiring)) return false;
    return !expires() || bytes.size() >= kValueAt + kExpiryBytes;
  }
  bool is_sound(SplitKey stored_key) const {
    return is_well_formed() && checksum(stored_key) == leveldb::DecodeFixed32(bytes.data());
  }

  // The other methods need a record that is well formed.
  uint32_t checksum(SplitKey stored_key) const {
    const auto [prefix, rest] = stored_key;
    const uint32_t of_key =
        prefix.empty() ? crc(without_escape(rest), 0) : crc(rest, crc(without_escape(prefix), 0));
    return crc(from(kCrcBytes), of_key);
  }

  uint64_t version() const { return leveldb::DecodeFixed64(bytes.data() + kCrcBytes) << 8 >> 8; }
  uint8_t kind() const { return static_cast<uint8_t>(bytes[kValueAt - 1]); }
  bool is_blob() const { return (kind() & kBlob) != 0; }
  bool expires() const { return (kind() & kExpiring) != 0; }
  uint64_t expiry_ms() const {
    return expires() ? leveldb::DecodeFixed64(bytes.data() + kValueAt) : kNever;
  }
  Slice expiry_and_value() const { return from(kValueAt); }
  Slice value() const { return from(kValueAt + (expires() ? kExpiryBytes : 0)); }

  Slice bytes;

 private:
  Slice from(size_t at) const { return Slice(bytes.data() + at, bytes.size() - at); }
};

}  // namespace themis::store
