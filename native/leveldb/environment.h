// The LevelDB Env of the addon's stores.
#pragma once

#include "leveldb.h"

#ifdef THEMIS_LEVELDB

namespace themis::store {

leveldb::Env* environment();
// Completes pending deletions. Call it when a folder closes, because another LevelDB may reuse the
// names there.
void end_deletions();

}  // namespace themis::store
#endif
