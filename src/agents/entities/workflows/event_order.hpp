#pragma once

// The one rule that orders a workflow's events: none overtakes an earlier one that could end the
// same wait. A timeout is such an event, and comes at its deadline.
//
// An expired timeout fires before the shard accepts any further event for its workflow. Whatever
// cannot take effect at once is stored under a number from its partition's sequence, which is its
// *arrival*. An event waits only for lower arrivals, so no cycle can form, and no later step needs
// a clock. A timeout does not expire while an event that could end its wait is expected
// (expected_events.hpp).
//
// These functions only decide, like those of host/decisions.hpp.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/host/shard_records.hpp"

namespace ovid::entities {

/// When the handler of an event may run.
enum class Turn : std::uint8_t {
  Now,
  AfterTimeout,       ///< The workflow's timeout is parked, and has come first.
  AfterEvent,         ///< An earlier pending event could end the same wait.
  TimeoutAfterEvent,  ///< The same, for a timeout.
};
Turn decide_turn(const ShardRecords& records, const Message& message, std::uint64_t arrival);
/// Returns whether the event is a signal that has to let a waiting one go first.
bool follows_waiting_signal(const ShardRecords& records, const Event& event, std::uint64_t arrival);

/// Returns the time until a timer is due, which is not positive if it is. `now` is the time of its
/// partition, for which the step must have asked. Past its deadline, a timer is *held* for a short
/// while until Unix time has reached its date (docs/internals/time.md#dates).
base::Duration time_until_due(const ShardRecords& records, const StoredTimer& timer,
                              base::Duration now);
/// Returns the key of the workflow's `#timeout` timer, if it is set.
std::optional<std::string> find_timeout(const ShardRecords& records, const EntityId& workflow);
/// Returns whether that timer has to fire before the shard accepts a further event. `now` is a
/// time of its partition.
bool has_expired(const ShardRecords& records, const std::string& timeout, base::Duration now);
/// Returns whether an expected event could end the wait.
bool awaits_expected_event(const ShardRecords& records, const EntityId& workflow);

/// Returns the key of the oldest waiting signal of the wait's leftmost member that has one.
std::optional<std::string> awaited_signal(const ShardRecords& records, const EntityId& workflow);
/// Returns that key if the offered event would otherwise end the wait in the signal's place.
std::optional<std::string> signal_before(const ShardRecords& records, const Event& event);

/// Returns the arrival that an expected event has reserved, unless the event would then pass an
/// earlier send of its sender.
std::optional<std::uint64_t> usable_arrival(const ShardRecords& records, const Message& message);
/// Returns StoredState::pending for the handler of this event.
std::vector<std::string> pending_members(const ShardRecords& records, const Message& message,
                                         std::uint64_t arrival);

}  // namespace ovid::entities
