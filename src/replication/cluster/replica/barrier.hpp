#pragma once

// A point in the writes of a box, for waiting until everything before it is durable.

#include <cstdint>

#include "core/agent/platform.hpp"

namespace ovid::cluster {

/// One that was never armed has passed. Borrows the platform.
class Barrier {
 public:
  /// Moves it behind all that has been written so far.
  void arm(const agent::Platform& platform) {
    platform_ = &platform;
    mark_ = platform.written();
  }
  bool is_armed() const { return platform_ != nullptr; }
  bool passed() const { return !is_armed() || platform_->durable() >= mark_; }
  /// Whether a later sync is needed for what was written since it was armed.
  bool has_later_writes() const { return is_armed() && platform_->written() > mark_; }

 private:
  const agent::Platform* platform_ = nullptr;
  std::uint64_t mark_ = 0;
};

}  // namespace ovid::cluster
