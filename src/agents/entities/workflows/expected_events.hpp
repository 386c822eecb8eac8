#pragma once

// The events that a shard has turned away from an open workflow, and that will come again. Each is
// a timer `#expect` of its workflow, so it survives failovers and moves, and ends by itself.
// No limit applies to these timers. There is at most one for each undelivered send, each open task,
// and each lane and member of an open workflow.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/host/shard_records.hpp"

namespace ovid::entities {

/// An event is expected for this long after its obstacle has ended.
inline constexpr base::Duration kRetryWindow = std::chrono::minutes(1);
/// The host sees the end of an obstacle up to one sleep late. With this surplus, most retries also
/// leave their timer as it is.
inline constexpr base::Duration kExpectedTime = kRetryWindow + kSleepMax;

/// The arguments of the timer are a JSON array of these members, which is a stored format.
struct ExpectedEvent {
  std::string member;  ///< see member_of()
  Event::Cause cause = Event::Cause::Call;
  Partition lane = 0;  ///< the sender's partition; 0 unless it is a send
  /// The number of a send in its lane, or the sequence of a task. It is 0 for a call, and
  /// for a send of a step that a limit has undone.
  std::uint64_t number = 0;
  /// Its place in the order (event_order.hpp). An event without a number may never come,
  /// and has 0 for no place.
  std::uint64_t arrival = 0;
};

/// Takes the key of an `#expect` timer.
ExpectedEvent expected_event_in(std::string_view key);
/// Returns a client's call, without its arguments.
Message expected_call(const EntityId& workflow, const ExpectedEvent& event);

/// Returns whether an event that the shard turns away may come again, and could then end a wait.
bool can_be_expected(const ShardRecords& records, const Message& message);
/// A send may have been dropped, and a task cancelled.
bool may_still_come(const ShardRecords& records, const EntityId& workflow,
                    const ExpectedEvent& event);
/// Returns the key of the event's timer, if it is expected.
std::optional<std::string> find_expected(const ShardRecords& records, const Message& message);
void add_expected(ShardRecords& records, const Message& message);
/// Makes the timer with this key last for at least kRetryWindow.
void extend_expected(ShardRecords& records, const std::string& key);
/// Notes that the shard has accepted the event.
void stop_expecting(ShardRecords& records, const Message& message);

std::vector<ExpectedEvent> expected_events(const ShardRecords& records, const EntityId& workflow);
/// Returns the arrival that a send or a result got when it was first turned away.
std::optional<std::uint64_t> reserved_arrival(const ShardRecords& records, const Message& message);
std::string expected_prefix(const EntityId& workflow);
/// Returns the key that any timer has after a salvage, which may renumber lanes and reuse arrivals.
/// An expected event then holds back only timeouts.
std::string without_numbers(std::string_view timer);

}  // namespace ovid::entities
