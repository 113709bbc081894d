// Private members of LevelDB, which patches/01-internals.patch opens to this file.
#pragma once

#include "leveldb.h"

#ifdef THEMIS_LEVELDB
#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-parameter"

#include "db/db_impl.h"
#include "db/memtable.h"
#include "db/version_set.h"

namespace themis::store {

using leveldb::DBImpl;
using leveldb::MemTable;
using leveldb::VersionSet;

// All but the first need the lock.
struct Internals {
  static leveldb::port::Mutex& lock(DBImpl& db) { return db.mutex_; }
  static MemTable* memtable(DBImpl& db) { return db.mem_; }
  // Null unless one waits to be written to a table.
  static MemTable* full_memtable(DBImpl& db) { return db.imm_; }
  static VersionSet& versions(DBImpl& db) { return *db.versions_; }
};

}  // namespace themis::store
#endif
