#pragma once

// The search for parked events that can run, which the host's timer continues step by step.

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// Runs the parked events that this code has not tried, or that an operator has released. Returns
/// the time until it has to be called again, or Duration::max() if no event is parked.
base::Duration retry_parked(ShardStep& step);

}  // namespace ovid::entities
