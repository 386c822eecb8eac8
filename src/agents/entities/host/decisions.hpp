#pragma once

// The middle one of a host's three layers (docs/internals/workflows.md#the-states-of-an-event). Its
// functions decide what happens to an event, and change nothing. Those for the order of a
// workflow's events are in workflows/event_order.hpp, and the one for limits is in admission.hpp.

#include <cstdint>
#include <optional>
#include <string>

#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/workflows/expected_events.hpp"

namespace ovid::entities {

/// The place of an offered send in its lane.
enum class SendOrder : std::uint8_t {
  Next,
  Duplicate,
  AfterGap,
  LaterVersion,  ///< It is next, but older code must not receive it.
};
SendOrder decide_send(const ShardRecords& records, const Message& send);

/// Returns whether an event has to queue behind an earlier one of its sender that is parked.
bool follows_parked_send(const ShardRecords& records, const Message& message,
                         std::uint64_t arrival = kJustArrived);
/// Returns whether the search for parked events should try this one, once it is first in its queue.
bool may_retry(const ShardRecords& records, const Parked& parked);

/// What happens to an event without a caller once it has an outcome.
enum class Disposition : std::uint8_t { Apply, WaitForRoom, Park };
Disposition decide_disposition(const ShardRecords& records, const Outcome& outcome);

/// What the host does with a due timer.
enum class TimerAction : std::uint8_t {
  Dispatch,
  FireTimeout,
  AdmitSignals,
  ReviewExpectedEvent,
  Postpone,     ///< A retention has yet to be stamped.
  Forget,       ///< A retention has ended.
  ForgetLater,  ///< A retention has ended, but forgets_too_early() holds.
};
TimerAction decide_timer(const ShardRecords& records, const Event& timer);

/// Returns how much longer an event stays expected when its `#expect` timer is due, or nullopt.
/// `suspension` is HandlerRuns::suspension_of() for a call.
std::optional<base::Duration> decide_expectation(const ShardRecords& records,
                                                 const EntityId& workflow,
                                                 const ExpectedEvent& event,
                                                 std::optional<base::Duration> suspension);

/// Returns the time of the partition from which the event is meant for the next run of a finished
/// workflow, although that one stays for a grace period. Returns nullopt if it has no such period.
std::optional<base::Duration> end_of_short_retention(const ShardRecords& records,
                                                     const Event& event);
/// Returns whether a finished workflow has no timer that forgets it.
bool keeps_its_key(const ShardRecords& records, const EntityId& workflow);
/// Returns whether the event is the query `result` of an open workflow, whose answer is "not yet".
bool asks_for_open_result(const Schema& schema, const Event& event,
                          const std::optional<StoredState>& state);
/// Returns whether this is the timer that forgets a workflow, and a send to that one has yet to
/// run. A start or a signal would then reach the key's next run.
bool forgets_too_early(const ShardRecords& records, const Event& event);

}  // namespace ovid::entities
