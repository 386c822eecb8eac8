#pragma once

// Counts and lists the open workflows of an application for the status page. The reports of the
// boxes have no such counts, so this reads the lists of all shards, up to a bound.

#include "app/commands/entities/entity_items.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// `options.subject` is a type or empty, and `options.status` is open, stuck or retrying. A stuck
/// workflow has parked work, and a retrying one has a task whose latest attempt has failed.
/// Returns the `counts` by type and status, whether those of each status are `exact`, and the
/// first `workflows` with the given status. Throws base::CannotStart.
ItemJson survey_open_workflows(OperatorOptions options);

}  // namespace ovid::app
