#pragma once

// Fires timers: on the host's own timer, or because a timeout precedes an offered event.

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// Fires the due timers, earliest first, while the step has room. Returns the time until the next
/// one is due.
base::Duration fire_timers(ShardStep& step);
/// Runs the expired timeouts and the waiting signal that precede an offered event. Returns false if
/// the step cannot do that, and so must not accept the event.
bool run_earlier_events(ShardStep& step, const Event& event);
/// Parks the workflow's expired timeout, for a step that may run no handler.
void park_expired_timeout(ShardStep& step, const EntityId& workflow);

}  // namespace ovid::entities
