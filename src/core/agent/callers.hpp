#pragma once

// What a built-in agent of a service file can give its callers beyond the public contract.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include "ovid/agent/state.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::agent {

/// Effects::reply to this client emits a notice. Once the step is committed, every listener of the
/// agent gets it, at any box (cluster::Calls::listen).
inline constexpr base::ClientId kListeners{std::numeric_limits<std::uint64_t>::max()};

/// Of the reply to a call, from an agent that is Leveled, and so can replay the lower limit of
/// level 1 by itself.
inline constexpr std::size_t kLargeReplyBytesMax = std::size_t{64} << 20;

/// A second base class for an agent whose requests can touch slots outside their Scope.
class SlotOwner {
 public:
  virtual ~SlotOwner() = default;
  /// Called between steps, at the same point of the log on all replicas; until then it serves all
  /// slots. The ranges are neither overlapping nor adjacent.
  virtual void set_served_slots(const std::vector<SlotRange>& slots) = 0;
};

/// A second base class for an agent whose state is much larger than the processor's cache.
class Prefetching {
 public:
  virtual ~Prefetching() = default;
  /// Called between steps, with the hash slots of two calls that will follow. It is only a hint.
  virtual void prefetch(std::uint16_t soon, std::uint16_t later) const = 0;
};

}  // namespace ovid::agent
