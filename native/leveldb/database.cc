// LevelDB in one unit, which compiles in a third of the time that its files take one by one.
// Its sources are the patched copy that sources.mjs makes.
#include "leveldb.h"

#include "../kernel/kernel.h"
// The patches call these.
#include "ended_records.h"
#include "index_tree.h"
#include "levels.h"
#include "order.h"
#include "sorted_input.h"
#include "table_file.h"

#pragma GCC diagnostic ignored "-Waddress"
#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-parameter"

// clang-format off
#include "db/builder.cc"
#include "db/db_impl.cc"
#include "db/db_iter.cc"
#include "db/dbformat.cc"
#include "db/filename.cc"
#include "db/log_reader.cc"
#include "db/log_writer.cc"
#include "db/memtable.cc"
#include "db/table_cache.cc"
#include "db/version_edit.cc"
#include "db/version_set.cc"
#include "db/write_batch.cc"
#include "port/port_posix.cc"
#include "table/block.cc"
#include "table/block_builder.cc"
#include "table/filter_block.cc"
#include "table/format.cc"
#include "table/iterator.cc"
#include "table/merger.cc"
#include "table/table.cc"
#include "table/table_builder.cc"
#include "table/two_level_iterator.cc"
#include "util/arena.cc"
#include "util/bloom.cc"
#include "util/cache.cc"
#include "util/coding.cc"
#include "util/comparator.cc"
#include "util/crc32c.cc"
#include "util/env.cc"
#include "util/filter_policy.cc"
#include "util/hash.cc"
#include "util/logging.cc"
#include "util/options.cc"
#include "util/status.cc"
// clang-format on

namespace leveldb {
namespace port {

// Replaces port/port_posix_sse.cc, which would need its own build flags.
uint32_t AcceleratedCRC32C(uint32_t crc, const char* bytes, size_t length) {
  static const themis::kernel::Crc32c crc32c = themis::kernel::best_crc32c();
  return crc32c(reinterpret_cast<const uint8_t*>(bytes), length, crc);
}

}  // namespace port
}  // namespace leveldb
