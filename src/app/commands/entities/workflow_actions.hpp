#pragma once

// What `ovid entities` does only for workflows: it terminates and forgets them, and it finds the
// calls of one that other entities have parked.

#include <vector>

#include "agents/entities/requests.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// Returns the open calls and children of a workflow that their receivers have parked. The list may
/// be incomplete. It is empty for an entity that is no workflow.
std::vector<entities::Item> parked_calls_of(const entities::Item& stored, const CallShard& call);

/// Terminates the selected open workflows. For a single one it prints the journal, which the
/// operator needs for repairs, and of which the shard may keep no history. Returns the exit status.
int run_terminate(const OperatorOptions& options);
/// Deletes the selected finished workflows. Returns the exit status.
int run_forget(const OperatorOptions& options);

}  // namespace ovid::app
