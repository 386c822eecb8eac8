#pragma once

// Serves operators, who list a shard's records, retry its parked events, and drop its work.

#include "agents/entities/host/shard_step.hpp"
#include "agents/entities/requests.hpp"

namespace ovid::entities {

/// Returns an encoded Page, or the reason why the visit is invalid.
Reply visit_records(ShardStep& step, const Visit& visit);

}  // namespace ovid::entities
