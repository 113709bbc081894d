// The LevelDB Env of the addon's stores.
#pragma once

#include "leveldb.h"

#include <atomic>
#include <memory>

namespace themis::store {

// Of one open of a folder.
class FolderEnvironment : public leveldb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;
  // See Scheduler.
  virtual void hurry() = 0;
  virtual void begin_compactions() = 0;
  virtual void hold_compactions() = 0;

  // Tables that reads and compactions have repaired.
  std::atomic<uint32_t> repairs{0};
  // Bytes of the tables that have been deleted.
  std::atomic<uint64_t> replaced_bytes{0};
};

// `nodes` caches the index trees of the folder's tables (index_tree.h).
std::unique_ptr<FolderEnvironment> new_environment(std::shared_ptr<leveldb::Cache> nodes);
// Completes pending deletions. Call it when a folder closes, because another LevelDB may reuse the
// names there.
void end_deletions();

}  // namespace themis::store
