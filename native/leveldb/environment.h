// The LevelDB Env of the addon's stores.
#pragma once

#include "leveldb.h"

#ifdef THEMIS_LEVELDB
#include <atomic>
#include <memory>

namespace themis::store {

// Of one folder. `repairs` counts the tables that its reads have repaired, and outlives it.
std::unique_ptr<leveldb::Env> new_environment(std::atomic<uint32_t>& repairs);
// Completes pending deletions. Call it when a folder closes, because another LevelDB may reuse the
// names there.
void end_deletions();

}  // namespace themis::store
#endif
