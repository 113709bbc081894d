// Reads for the event loop. They answer from memory (memtables, the cache of blocks, the system's
// cache of files) or give up: they wait for no disk and not for LevelDB's lock, which its threads
// hold while they list and create files. Blocks are verified as in every other read.
#pragma once

#include "store.h"

#ifdef THEMIS_LEVELDB

namespace themis::store {

enum class Peeked { kFound, kAbsent, kFar };

// Overwrites the key in `memory` with its value, if that fits into `capacity`. `length` is that of
// the key before the call, and that of the value after it.
Peeked peek_value(const Store& store, char* memory, size_t capacity, size_t& length);

// Writes entries of a range to `memory`, as many as fit, in the form of Scan::next, and
// narrows the range to the rest. Returns their bytes; 0 if a thread must read them, and the range
// is unchanged then.
size_t peek_entries(const Snapshot& snapshot, Range& range, size_t count, char* memory,
                    size_t capacity);

}  // namespace themis::store
#endif
