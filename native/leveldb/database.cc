// LevelDB in one unit, which compiles in a third of the time that its files take one by one.
#include "leveldb.h"

#ifdef THEMIS_LEVELDB
#include "../kernel/kernel.h"
#include "levels.h"
#include "peek.h"
#include "table_file.h"

#pragma GCC diagnostic ignored "-Waddress"
#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-parameter"

// clang-format off
#include "db/builder.cc"
#include "db/version_set.h"
#include "table/two_level_iterator.h"
// See stopping_index in peek.h.
#define NewTwoLevelIterator(index, ...) \
  NewTwoLevelIterator(themis::store::stopping_index(index), __VA_ARGS__)
// Disables seek compaction: LevelDB would merge a table with those below it after one missed lookup
// per 16 KiB of it. With more data than memory, that took most of the disk's time.
#define UpdateStats(stats) NumFiles(0) < 0
// Writers are paced evenly instead; see kStoppingFiles in levels.h.
#define kL0_StopWritesTrigger kNumLevels * 0 + themis::store::kStoppingFiles
#define kL0_SlowdownWritesTrigger kL0_StopWritesTrigger
#define PickCompaction() PickCompaction(); themis::store::end_long_manifest(*versions_, dbname_)
#include "db/db_impl.cc"
#undef PickCompaction
#undef UpdateStats
#include "db/db_iter.cc"
#include "db/dbformat.cc"
#include "db/filename.cc"
#include "db/log_reader.cc"
#include "db/log_writer.cc"
#include "db/memtable.cc"
#include "db/repair.cc"
// See open_table in table_file.h.
#define Open(...) Open == nullptr ? Status() : themis::store::open_table(__VA_ARGS__)
#include "db/table_cache.cc"
#undef Open
#include "db/version_edit.cc"
// The definition of MaxBytesForLevel gets another name, and its one call goes to levels.h.
#define MaxBytesForLevel(first, level) THEMIS_LIMIT_##first, level)
#define THEMIS_LIMIT_const __attribute__((unused)) FixedBytesForLevel(const
#define THEMIS_LIMIT_options_ themis::store::level_bytes_max(v->files_, options_
#include "db/version_set.cc"
#include "db/write_batch.cc"
#include "port/port_posix.cc"
#include "table/block.cc"
#include "table/block_builder.cc"
#include "table/filter_block.cc"
#include "table/format.cc"
#include "table/iterator.cc"
#include "table/merger.cc"
#define ReadBlock themis::store::read_block
#include "table/table.cc"
#undef ReadBlock
#include "table/table_builder.cc"
#undef NewTwoLevelIterator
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
#endif
