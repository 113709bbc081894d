// Bounds one call of the reader. Time is estimated from the work, so a call ends at the same key on
// every machine.
#pragma once

#include <cstddef>

namespace themis::store {

class Effort {
 public:
  // In nanoseconds.
  static constexpr size_t kTableStep = 20, kMemtableStep = 60, kSearch = 600, kFileRead = 3000;
  static constexpr size_t kLoadedByte = 2;

  void spend(size_t ns) { spent_ += ns; }
  void spend_on_checksum(size_t bytes) { spent_ += kTableStep + bytes / 8; }
  size_t spent() const { return spent_; }
  // The call ends before its next key.
  bool is_spent() const { return spent_ >= kSlice; }

  // Leaves the read to a thread, which may wait, and which repairs or reports damage.
  void give_up() { has_given_up_ = true; }
  // Ask before more work on one key. After false, the call has no result.
  bool may_go_on() {
    if (spent_ >= 2 * kSlice) give_up();
    return !has_given_up_;
  }
  bool has_given_up() const { return has_given_up_; }

 private:
  static constexpr size_t kSlice = 500'000;

  size_t spent_ = 0;
  bool has_given_up_ = false;
};

}  // namespace themis::store
