#pragma once
// When an event happened, and which of its kind it is.

#include <chrono>
#include <cstdint>

#include "ovid/base/time.hpp"

namespace ovid::observe {

/// Nanoseconds since 1970-01-01 UTC. Clocks of machines differ, and it may be set back.
using WallTime = std::chrono::sys_time<std::chrono::nanoseconds>;

struct Stamp {
  /// Counts the events of a kind in one process of a node, from 1. A reader that sees a number
  /// missing has lost events of that kind.
  std::uint64_t seq = 0;
  base::Time at{};  ///< on the node's own monotonic clock
  WallTime wall{};
  bool operator==(const Stamp&) const = default;
};

}  // namespace ovid::observe
