#pragma once

// Checks what an application's shard does with a stale timestamp, which can be late by any amount.
// These checks therefore do not depend on how late it happened to be in the run.

#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {

// Both functions throw an EntityViolation.

/// Checks that each provisional deadline of the model is still marked in the table, or now counts
/// from a fresh timestamp. The model then takes that deadline.
void follow_provisional_deadlines(const EntityModel::Step& step, entities::Partition partition,
                                  EntityPartition& model);
/// Checks that a stale timestamp has decided no race between an event and a timeout, and has not
/// made the group lose time, which would delay all timeouts.
void check_timeout_races(const EntityModel::Step& step);

}  // namespace ovid::service_sim
