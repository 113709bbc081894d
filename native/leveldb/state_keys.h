// The stored keys of a state, as src/storage/state/records/state-key.ts defines them.
#pragma once

#include "leveldb.h"

namespace themis::store {

// The first byte of the state's own keys. The second one says which list they belong to.
inline constexpr char kListByte = '\xff';
inline constexpr char kBlobTag = 'b', kHistoryTag = 'h', kVersionsTag = 'i', kMetaTag = 'm',
                      kExpiryTag = 't';

// The keys of users lie below this one. From here on come the reserved keys (reserved-keys.ts), and
// then the state's own.
inline constexpr char kReservedStart[] =
    "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";

inline bool is_reserved(leveldb::Slice key) { return key.compare(kReservedStart) >= 0; }

}  // namespace themis::store
