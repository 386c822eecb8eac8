#pragma once

// The events that a shard has turned away from an open workflow, and that will come again. Each is
// a timer `#expect` of its workflow, so it survives failovers and moves, and ends by itself.
// No limit applies to these timers. There is at most one for each undelivered send, each open task,
// and each lane and member of an open workflow.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/host/shard_step.hpp"

namespace ovid::entities {

/// An event is expected for this long after its obstacle has ended.
inline constexpr base::Duration kRetryWindow = std::chrono::minutes(1);

/// The arguments of the timer are a JSON array of these members, which is a stored format.
struct ExpectedEvent {
  std::string member;  ///< see member_of()
  Event::Cause cause = Event::Cause::Call;
  Partition lane = 0;  ///< the sender's partition; 0 unless it is a send
  /// This is the number of a send in its lane, or the sequence of a task. It is 0 for a call, and
  /// for a send of a step that a limit has undone.
  std::uint64_t number = 0;
  /// This is its place in the order (event_order.hpp). An event without a number may never come,
  /// and has 0 for no place.
  std::uint64_t arrival = 0;
};

/// Notes an event that the shard has turned away, if it could end a wait of an open workflow.
void expect_event(ShardStep& step, const Message& message);
/// Notes that the shard has accepted the event.
void stop_expecting(ShardStep& step, const Message& message);
/// Notes that a parked event, which may have been their obstacle, has given way.
void renew_expected_events(ShardStep& step, const EntityId& workflow);
/// Does the work of the `#expect` timer with this key, which is due.
void review_expected_event(ShardStep& step, const std::string& key);

std::vector<ExpectedEvent> expected_events(const ShardStep& step, const EntityId& workflow);
/// Returns the arrival that a send or a result got when it was first turned away.
std::optional<std::uint64_t> reserved_arrival(const ShardStep& step, const Message& message);
std::string expected_prefix(const EntityId& workflow);
/// Returns the key that any timer has after a salvage, which may renumber lanes and reuse arrivals.
/// An expected event then holds back only timeouts.
std::string without_numbers(std::string_view timer);

}  // namespace ovid::entities
