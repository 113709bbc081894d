// LevelDB's interface, from the patched copy of classic-level's sources.
#pragma once

#include "../system.h"

#define LEVELDB_PLATFORM_POSIX 1
#define SNAPPY 1
#ifdef __APPLE__
#define OS_MACOSX 1
#endif

#include "leveldb/cache.h"
#include "leveldb/db.h"
#include "leveldb/env.h"
#include "leveldb/filter_policy.h"
#include "leveldb/iterator.h"
#include "leveldb/options.h"
#include "leveldb/value_sink.h"
#include "leveldb/write_batch.h"
// A patch makes it a member of MemTable.
#include "memtable_index.h"

#ifdef _WIN32
#include "../windows/calls.h"
#else
#include <fcntl.h>
#include <unistd.h>

// For callers outside this namespace, which has its own file calls on Windows.
namespace themis::store {
using ::close, ::fsync, ::open;
}
#endif

namespace themis::store {

// Options for reading at snapshot `at`, or the current state. Every block read from a file is
// verified by its checksum.
inline leveldb::ReadOptions read_options(const leveldb::Snapshot* at = nullptr) {
  leveldb::ReadOptions options;
  options.snapshot = at;
  options.verify_checksums = true;
  return options;
}

}  // namespace themis::store
