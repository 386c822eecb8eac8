#pragma once

// Checks the histories of one shard: their budget, their lifetime, the order of their eviction, and
// the counts of ends. It judges by the records, and shares no logic with the host.

#include <cstddef>

#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {

/// Throws an EntityViolation. The step's observations must include the ends by termination.
void check_histories(const EntityModel::Step& step, const cluster::SlotSet& served,
                     std::size_t budget);

}  // namespace ovid::service_sim
