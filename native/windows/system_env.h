// LevelDB's Env on Windows, in place of its util/env_posix.cc.
#pragma once

#include "../leveldb/leveldb.h"

namespace themis::store {

// Each has one background thread, and is never destroyed.
leveldb::Env& new_system_env();

}  // namespace themis::store
