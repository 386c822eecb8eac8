#pragma once

// Serves operators, who list a shard's records, and retry or drop its parked events and tasks.

#include "entities/requests.hpp"
#include "entities/shard_step.hpp"

namespace ovid::entities {

/// Returns an encoded Page, or the reason why the visit is invalid.
Reply visit_records(ShardStep& step, const Visit& visit);

}  // namespace ovid::entities
