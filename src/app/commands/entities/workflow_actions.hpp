#pragma once

// What `ovid entities` does only for workflows: it terminates and forgets them, and it finds the
// calls of one that other entities have parked.

#include <cstdint>
#include <functional>
#include <vector>

#include "agents/entities/requests.hpp"
#include "app/commands/entities/entity_pages.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// How an action reaches the shards of its application. Both functions throw base::CannotStart.
struct WorkflowShards {
  /// Passes on each item of a visit, and returns the sum of its pages' `kept`.
  std::function<std::uint64_t(const entities::Visit&, const std::function<void(entities::Item&)>&)>
      visit;
  /// Begins or ends a DeliveryPause.
  std::function<void(bool)> pause;
};

/// Returns the open calls and children of a workflow that their receivers have parked. The list may
/// be incomplete. It is empty for an entity that is no workflow.
std::vector<entities::Item> parked_calls_of(const entities::Item& stored, const CallShard& call);

/// Terminates the open workflows that `listing` lists. For a single one it prints the journal,
/// which the operator needs for repairs, and which is gone afterwards. Returns the exit status.
int run_terminate(const OperatorOptions& options, const entities::Visit& listing,
                  const WorkflowShards& shards);
/// Deletes the finished workflows that `listing` lists. Returns the exit status.
int run_forget(const OperatorOptions& options, const entities::Visit& listing,
               const WorkflowShards& shards);

}  // namespace ovid::app
