#pragma once

// Runs parked events and waiting signals again.

#include <cstdint>
#include <string>

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// What has become of a parked event or a waiting signal that a step has tried.
enum class Retried : std::uint8_t {
  Ran,
  Moved,  ///< A parked event has become a waiting signal, or the reverse.
  Stayed,
  NoRoom,  ///< It has stayed, because the shard must not grow.
};

/// Runs the parked event or the waiting signal with this key, which is the first of its queue.
/// The event stays if it interrupts the step.
Retried retry_event(ShardStep& step, const std::string& key);
/// Does the work of the timer `#admit`: it runs the waiting signals until one finds no room.
void admit_signals(ShardStep& step, const EntityId& workflow);
/// Continues the search for the parked events that this code has not tried, or that an operator has
/// released. Returns the time until it has to be called again, or kNoDeadline if none is parked.
base::Duration retry_parked(ShardStep& step);

}  // namespace ovid::entities
