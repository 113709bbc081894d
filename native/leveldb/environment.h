// The LevelDB Env of the addon's stores.
#pragma once

#include "leveldb.h"

#ifdef THEMIS_LEVELDB

namespace themis::store {

// Longer blocks and values are not read on the event loop.
inline constexpr size_t kPeekedBytesMax = 96 * 1024;

// While one exists, this thread's reads of tables fail unless the system has the bytes in memory.
struct WithoutWaiting {
  WithoutWaiting();
  ~WithoutWaiting();

  static bool is_on();
  // Whether a read has failed since this one was made.
  static bool has_given_up();
};

leveldb::Env* environment();
// Completes pending deletions. Call it when a folder closes, because another LevelDB may reuse the
// names there.
void end_deletions();

}  // namespace themis::store
#endif
