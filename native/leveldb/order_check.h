// Verifies the order of levels (order.h), and compacts the keys that break it.
#pragma once

#include "store.h"

#include <cstdint>
#include <string>

namespace themis::store {

struct OrderStep {
  uint64_t bytes = 0;
  bool ends_pass = false;
  // A key that was out of order, and is compacted now.
  bool has_fixed = false;
  std::string fixed;
};

// Verifies about `bytes_max` of the tables from the mark on, and moves the mark.
leveldb::Status check_order(const Store& store, uint64_t bytes_max, OrderStep& step);

}  // namespace themis::store
