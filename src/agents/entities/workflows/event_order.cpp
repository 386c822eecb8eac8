#include "agents/entities/workflows/event_order.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <utility>

#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/waiting_signals.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_runs.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// Unix time stands still after the clocks were set back, and timers must fire nevertheless.
constexpr base::Duration kHoldMax = std::chrono::seconds(1);
/// A library gets Unix time in whole microseconds, and as a double. So a stored date, and the time
/// that its handler sees, can each be up to 1 µs too early.
constexpr base::Duration kDateRounding = std::chrono::microseconds(2);

/// The parked and the expected events of a workflow, as one of its events sees them. It borrows its
/// arguments.
class PendingEvents {
 public:
  using Matcher = std::function<bool(const std::string& member)>;

  static bool exist(const ShardRecords& records, const EntityId& workflow) {
    return records.first(prefix_of(Space::Parked, workflow)) ||
           records.first(expected_prefix(workflow));
  }

  PendingEvents(const ShardRecords& records, const Message& message, std::uint64_t own_arrival)
      : state(records.state_of(message.event.entity)),
        wait(state ? std::string_view(state->json) : ""),
        arrival(reserved_arrival(records, message).value_or(own_arrival)),
        records_(records),
        message_(message) {}

  /// New code need not end a refusal, so no send in the queue of a refused one counts.
  bool any_parked(std::uint64_t before, const Matcher& matches) const {
    const std::string prefix = prefix_of(Space::Parked, message_.event.entity);
    for (std::string from; const auto entry = records_.table().first(prefix, from);) {
      from = after_prefix(std::string(without_sequence(entry->key)));
      if (sequence_in(entry->key) >= before) continue;
      if (sequence_in(entry->key) != arrival) {
        const auto parked = cluster::decode_stored<Parked>(entry->value);
        if (parked.is_refused.value() || parked.message.event.cause == Event::Cause::Timer)
          continue;
        if (!is_for_another_run(parked.message, state) && matches(member_of(parked.message.event)))
          return true;
      }
      from = std::string(entry->key) + '\0';
    }
    return false;
  }

  /// What is expected in the event's own lane was sent after it.
  bool any_expected(std::uint64_t before, const Matcher& matches) const {
    const auto counts = [&](const ExpectedEvent& each) {
      const bool shares_lane = each.cause == Event::Cause::Send &&
                               message_.event.cause == Event::Cause::Send &&
                               each.lane == partition_of(message_.from.key);
      return each.arrival != 0 && each.arrival < before && !shares_lane && matches(each.member);
    };
    return std::ranges::any_of(expected_events(records_, message_.event.entity), counts);
  }

  bool any_ends_the_wait(std::uint64_t before) const {
    const auto ends = [this](const std::string& member) { return wait.may_end_with(member); };
    return any_parked(before, ends) || any_expected(before, ends);
  }

  bool hold_back_timeout(std::uint64_t timeout) const {
    return has_earlier_signal(records_, message_.event.entity, wait.members(), timeout) ||
           any_ends_the_wait(timeout);
  }

  const std::optional<StoredState> state;
  const OpenWait wait;
  const std::uint64_t arrival;  ///< The event's own number.

 private:
  const ShardRecords& records_;
  const Message& message_;
};

bool follows_parked_timeout(const ShardRecords& records, const Event& event,
                            const PendingEvents& pending) {
  const auto parked =
      records.first(parked_prefix(event.entity, Event::Cause::Timer) + kTimeoutMethod);
  if (!parked || sequence_in(parked->key) > pending.arrival) return false;
  return pending.wait.may_end_with(event) || is_cancellation(event.method) ||
         !pending.hold_back_timeout(sequence_in(parked->key));
}

bool follows_rival(const ShardRecords& records, const Event& event, const PendingEvents& pending) {
  const std::vector<std::string>& members = pending.wait.members();
  if (const auto own = std::ranges::find(members, member_of(event)); own != members.end()) {
    // A client keeps no place, so a flood of signals would shut its cancellation out.
    const bool follows_signals = is_cancellation(event.method) && !event.has_caller();
    return pending.any_ends_the_wait(pending.arrival) ||
           (follows_signals &&
            has_earlier_signal(records, event.entity, {members.begin(), own}, pending.arrival));
  }
  // Any later wait that one signal can end, another of the same method can end too.
  return is_signal(records.schema(), event) && !pending.wait.has_ended() &&
         pending.any_parked(pending.arrival, std::bind_front(std::equal_to(), member_of(event)));
}

}  // namespace

bool awaits_expected_event(const ShardRecords& records, const EntityId& workflow) {
  const std::vector<ExpectedEvent> expected = expected_events(records, workflow);
  if (expected.empty()) return false;
  const OpenWait wait = records.wait_of(workflow);
  return std::ranges::any_of(
      expected, [&](const ExpectedEvent& each) { return wait.may_end_with(each.member); });
}

base::Duration time_until_due(const ShardRecords& records, const StoredTimer& timer,
                              base::Duration now) {
  const base::Duration to_deadline = timer.deadline - now;
  const base::Duration to_date = timer.unix_time - records.unix_time();
  // The date of a timer without a delay is the very time of its step, and needs no rounding.
  const bool has_reached_date = to_date == base::Duration() || to_date <= -kDateRounding;
  if (to_deadline > base::Duration() || has_reached_date) return to_deadline;
  // The pauses grow, since Unix time may be standing still just before the date.
  return std::min(std::max(to_date + kDateRounding, -to_deadline), to_deadline + kHoldMax);
}

std::optional<std::string> find_timeout(const ShardRecords& records, const EntityId& workflow) {
  const auto timer = records.first(prefix_of(Space::Timer, workflow) + kTimeoutMethod);
  return timer ? std::optional<std::string>(timer->key) : std::nullopt;
}

bool has_expired(const ShardRecords& records, const std::string& timeout, base::Duration now) {
  return time_until_due(records, records.get<StoredTimer>(timeout).value(), now) <=
             base::Duration() &&
         !awaits_expected_event(records, entity_in(timeout));
}

std::optional<std::string> awaited_signal(const ShardRecords& records, const EntityId& workflow) {
  const std::vector<SignalHead> heads = signal_heads(records, workflow);
  if (heads.empty()) return std::nullopt;
  const OpenWait wait = records.wait_of(workflow);
  for (const std::string& member : wait.members())
    if (const auto head = std::ranges::find(heads, member, &SignalHead::member);
        head != heads.end())
      return head->key;
  return std::nullopt;
}

std::optional<std::string> signal_before(const ShardRecords& records, const Event& event) {
  if (!has_waiting_signal(records, event.entity) ||
      !records.wait_of(event.entity).may_end_with(event) ||
      follows_waiting_signal(records, event, kJustArrived))
    return std::nullopt;
  return awaited_signal(records, event.entity);
}

bool follows_waiting_signal(const ShardRecords& records, const Event& event,
                            std::uint64_t arrival) {
  if (!has_waiting_signal(records, event.entity) || !is_signal(records.schema(), event))
    return false;
  const OpenWait wait = records.wait_of(event.entity);
  // A caller would be refused, although a finished workflow has a reply for it.
  if (wait.has_ended() && (event.has_caller() || event.reply_to)) return false;
  const auto own = std::ranges::find(wait.members(), member_of(event));
  if (own == wait.members().end())
    return signal_heads(records, event.entity).front().arrival < arrival;
  return has_earlier_signal(records, event.entity, {wait.members().begin(), own + 1}, arrival);
}

std::optional<std::uint64_t> usable_arrival(const ShardRecords& records, const Message& message) {
  const auto reserved = reserved_arrival(records, message);
  if (!reserved) return std::nullopt;
  const std::string queue = queue_of(message);
  const bool passes_earlier_send = records.table().first(queue, with_sequence(queue, *reserved)) ||
                                   has_later_signal_of_sender(records, message, *reserved);
  return passes_earlier_send ? std::nullopt : reserved;
}

Turn decide_turn(const ShardRecords& records, const Message& message, std::uint64_t arrival) {
  const Event& event = message.event;
  const bool is_timeout = event.method == kTimeoutMethod;
  if (!is_timeout && !may_end_a_wait(records.schema(), event)) return Turn::Now;
  const bool may_follow_signal = is_timeout || is_cancellation(event.method);
  if (!PendingEvents::exist(records, event.entity) &&
      !(may_follow_signal && has_waiting_signal(records, event.entity)))
    return Turn::Now;
  const PendingEvents pending(records, message, arrival);
  if (is_timeout) return pending.hold_back_timeout(arrival) ? Turn::TimeoutAfterEvent : Turn::Now;
  if (follows_parked_timeout(records, event, pending)) return Turn::AfterTimeout;
  return follows_rival(records, event, pending) ? Turn::AfterEvent : Turn::Now;
}

std::vector<std::string> pending_members(const ShardRecords& records, const Message& message,
                                         std::uint64_t arrival) {
  std::set<std::string> members = waiting_members(records, message.event.entity, arrival);
  if (PendingEvents::exist(records, message.event.entity)) {
    const PendingEvents pending(records, message, arrival);
    // A `first` that waits for a pending event must go on waiting when a yet earlier one runs.
    const std::uint64_t before = pending.wait.has_ready_member() ? kJustArrived : pending.arrival;
    const auto add = [&](const std::string& member) {
      members.insert(member);
      return false;
    };
    pending.any_parked(before, add);
    pending.any_expected(before, add);
  }
  return {members.begin(), members.end()};
}

}  // namespace ovid::entities
