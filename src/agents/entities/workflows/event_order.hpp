#pragma once

// The one rule that orders a workflow's events: none overtakes an earlier one that could end the
// same wait. A timeout is such an event, and comes at its deadline.
//
// An expired timeout fires before the shard accepts any further event for its workflow. Whatever
// cannot take effect at once is kept under a number from its partition's sequence, which is its
// *arrival*. An event waits only for lower arrivals, so no cycle can form, and no later step needs
// a clock. A timeout does not expire while an event that could end its wait is expected
// (expected_events.hpp).

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// Returns whether the event is a signal, a cancellation or a reply for a workflow.
bool may_end_a_wait(const Schema& schema, const Event& event);

/// Does the work of the `#timeout` timer with this key, which is due. If the timer remains due, the
/// step has either been interrupted, or has admitted a waiting signal instead.
void fire_timeout(ShardStep& step, const std::string& key);
/// Runs the expired timeouts and the waiting signal that precede a new event. Returns false if the
/// step cannot do that, and so must not accept the event.
bool run_earlier_events(ShardStep& step, const Event& event);
/// Parks the entity's expired timeout, for a step that may run no handler.
void defer_expired_timeout(ShardStep& step, const EntityId& entity);
bool has_expired_timeout(ShardStep& step, const EntityId& entity);

/// Returns the arrival under which the shard keeps an event that it has just accepted.
std::uint64_t take_arrival(ShardStep& step, const Message& message);
/// Returns the outcome of an event that has to wait for an earlier one; nullopt if it can run.
std::optional<Outcome> order_obstacle(const ShardStep& step, const Message& message,
                                      std::uint64_t arrival);
/// Returns StoredState::pending for the handler of this event.
std::vector<std::string> pending_members(const ShardStep& step, const Message& message,
                                         std::uint64_t arrival);

}  // namespace ovid::entities
