// Reed-Solomon parity inside a table's file, after the bytes that LevelDB knows of. LevelDB finds a
// table's footer by the length in its MANIFEST, so every LevelDB reads such a file.
//
//   | table | zeros to a page | parity: 4 rows of S pages | CRC32C of each page before | end 24 B |
//
//   end   offset  size  field
//              0     8  magic        "THEMISTP"
//              8     8  tableBytes
//             16     4  version      1
//             20     4  CRC32C of the checksums and of the end's bytes [0, 20)
//
// A page has 4 KiB; integers are little-endian. A table of N pages has S = ceil(N / 64) stripes,
// and page p is in row p / S of stripe p % S. Any four pages of a stripe are rebuilt from the
// others, and so is any run of 4 S pages: a sixteenth of the table. Parity row i is the sum of all
// rows j, each divided by (64 + i) ^ j in GF(2^8): a Cauchy matrix. Missing pages count as zeros.
//
// Example: a table of 10,000 bytes has 3 pages and one stripe, and its file has 7 * 4096 + 7 * 4 +
// 24 = 28,724 bytes. A crash while parity is added leaves a table without parity.
#pragma once

#include "leveldb.h"

#include <cstdint>
#include <map>
#include <string>

namespace themis::store {

inline constexpr size_t kPageBytes = 4096;

// The numbers are those of TableCondition in src/storage/tables/table-files.ts.
enum class TableCondition {
  kSound,
  kRepaired,
  kRepairedInMemory,  // the file cannot be written
  kWithoutParity,     // none was written, or its checksums are damaged
  kBeyondRepair,
};

// Pages by their number.
using Pages = std::map<uint64_t, std::string>;

// Writes the parity of the file's first `table_bytes`, without a sync. False with errno set.
bool append_parity(int descriptor, uint64_t table_bytes);

// Verifies every page of a table, and rebuilds the damaged and unreadable ones into `rebuilt`.
// Writes them in place, durably, unless `name` is a symbolic link, as in a read-only store.
TableCondition repair_table(int descriptor, const std::string& name, Pages& rebuilt);

// Reads `length` bytes, or up to the end of the file. Returns their count, or -1 with errno set.
ssize_t read_at(int descriptor, char* target, size_t length, uint64_t offset);
// False with errno set.
bool write_at(int descriptor, const char* bytes, size_t length, uint64_t offset);
// Makes a file or folder durable by `sync`, which is fsync or fdatasync. On Apple's systems those
// leave the drive's cache alone, so F_FULLFSYNC takes their place. False with errno set.
bool sync_file(int descriptor, int (*sync)(int));

}  // namespace themis::store
