// Decides when and where the background work of one folder runs. LevelDB schedules one job at a
// time, which writes the full memtable if there is one, and compacts otherwise.
//
//   a compaction     in the one thread for all folders, so that the disk needs space for one only;
//                    not in the first half second, when it would slow the open
//   a full memtable  in a second thread: writers wait for it, and must not wait for other folders
//
// Folders take turns at compacting. A folder that writes a memtable meanwhile keeps its turn.
#pragma once

#include "leveldb.h"

#include <memory>

namespace themis::store {

class Scheduler {
 public:
  explicit Scheduler(leveldb::Env& flushing);

  // LevelDB's call, under its lock.
  void schedule(void (*run)(void*), void* db);
  // Moves the job that waits, if any, to the thread for memtables.
  void hurry();
  // Ends the first half second, and a hold.
  void begin();
  // No compaction begins until `begin`. A hold must be short: LevelDB stops writes and flushes
  // while level 0 is full.
  void hold();

  struct Shared;

 private:
  leveldb::Env& flushing_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace themis::store
