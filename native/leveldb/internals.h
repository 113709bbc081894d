// Private members of LevelDB. The version of classic-level is pinned, and with it these members.
#pragma once

#include "leveldb.h"

#ifdef THEMIS_LEVELDB
#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wunused-parameter"

#include "db/db_impl.h"
#include "db/log_writer.h"
#include "db/memtable.h"
#include "db/version_set.h"

namespace themis::store {

// An explicit instantiation may name private members; this one hands them out as `name()`.
#define THEMIS_EXPOSE(name, Type, Class, member)   \
  inline Type Class::*name();                      \
  template <Type Class::*pointer>                  \
  struct name##_exposed {                          \
    friend Type Class::*name() { return pointer; } \
  };                                               \
  template struct name##_exposed<&Class::member>

using leveldb::DBImpl;
using leveldb::MemTable;
using leveldb::VersionSet;
using PortMutex = leveldb::port::Mutex;

THEMIS_EXPOSE(lock_member, PortMutex, DBImpl, mutex_);
THEMIS_EXPOSE(memtable_member, MemTable*, DBImpl, mem_);
THEMIS_EXPOSE(full_memtable_member, MemTable*, DBImpl, imm_);
THEMIS_EXPOSE(versions_member, VersionSet*, DBImpl, versions_);
THEMIS_EXPOSE(system_lock_member, pthread_mutex_t, PortMutex, mu_);
THEMIS_EXPOSE(manifest_number_member, uint64_t, VersionSet, manifest_file_number_);
THEMIS_EXPOSE(manifest_file_member, leveldb::WritableFile*, VersionSet, descriptor_file_);
THEMIS_EXPOSE(manifest_log_member, leveldb::log::Writer*, VersionSet, descriptor_log_);

}  // namespace themis::store
#endif
