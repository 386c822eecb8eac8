#include "agents/entities/workflows/event_order.hpp"

#include <algorithm>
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

/// A loop of waits without a duration must not keep all events out.
constexpr int kTimeoutsPerArrivalMax = 8;

bool awaits_expected_event(const ShardStep& step, const EntityId& workflow) {
  const std::vector<ExpectedEvent> expected = expected_events(step, workflow);
  if (expected.empty()) return false;
  const OpenWait wait = step.wait_of(workflow);
  return std::ranges::any_of(
      expected, [&](const ExpectedEvent& each) { return wait.may_end_with(each.member); });
}

/// Returns the key of the workflow's timeout, if it has expired at least `age` ago. A stale time
/// cannot show that it has not, so the step then awaits a round.
std::optional<std::string> expired_timeout(ShardStep& step, const EntityId& workflow,
                                           base::Duration age = {}) {
  const auto timer = step.records.first(prefix_of(Space::Timer, workflow) + kTimeoutMethod);
  if (!timer) return std::nullopt;
  std::string key(timer->key);
  const base::Duration deadline = cluster::decode_stored<StoredTimer>(timer->value).deadline;
  if (deadline + age > step.records.now(partition_of(workflow.key))) return std::nullopt;
  if (awaits_expected_event(step, workflow)) return std::nullopt;
  return key;
}

bool fire_expired_timeouts(ShardStep& step, const EntityId& entity) {
  for (int left = kTimeoutsPerArrivalMax; left > 0; --left) {
    const auto key = expired_timeout(step, entity);
    if (!key) return !step.awaits_round();
    fire_timeout(step, *key);
    if (step.is_interrupted()) return false;
  }
  return !expired_timeout(step, entity, base::Duration(1));
}

/// The parked and the expected events of a workflow, as one of its events sees them. It borrows its
/// arguments.
class KeptEvents {
 public:
  using Matcher = std::function<bool(const std::string& member)>;

  static bool exist(const ShardStep& step, const EntityId& workflow) {
    return step.records.first(prefix_of(Space::Parked, workflow)) ||
           step.records.first(expected_prefix(workflow));
  }

  KeptEvents(const ShardStep& step, const Message& message, std::uint64_t own_arrival)
      : state(step.records.get<StoredState>(prefix_of(Space::Entity, message.event.entity))),
        wait(state ? std::string_view(state->json) : ""),
        arrival(reserved_arrival(step, message).value_or(own_arrival)),
        step_(step),
        message_(message) {}

  /// New code need not end a refusal, so no send in the queue of a refused one counts.
  bool any_parked(std::uint64_t before, const Matcher& matches) const {
    const std::string prefix = prefix_of(Space::Parked, message_.event.entity);
    for (std::string from; const auto entry = step_.records.table().first(prefix, from);) {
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
    return std::ranges::any_of(expected_events(step_, message_.event.entity), counts);
  }

  bool any_ends_the_wait(std::uint64_t before) const {
    const auto ends = [this](const std::string& member) { return wait.may_end_with(member); };
    return any_parked(before, ends) || any_expected(before, ends);
  }

  bool hold_back_timeout(std::uint64_t timeout) const {
    return has_earlier_signal(step_, message_.event.entity, wait.members(), timeout) ||
           any_ends_the_wait(timeout);
  }

  const std::optional<StoredState> state;
  const OpenWait wait;
  const std::uint64_t arrival;  ///< of the event itself

 private:
  const ShardStep& step_;
  const Message& message_;
};

bool follows_parked_timeout(const ShardStep& step, const Event& event, const KeptEvents& kept) {
  const auto parked =
      step.records.first(parked_prefix(event.entity, Event::Cause::Timer) + kTimeoutMethod);
  if (!parked || sequence_in(parked->key) > kept.arrival) return false;
  return kept.wait.may_end_with(event) || is_cancellation(event.method) ||
         !kept.hold_back_timeout(sequence_in(parked->key));
}

bool follows_rival(const ShardStep& step, const Event& event, const KeptEvents& kept) {
  const std::vector<std::string>& members = kept.wait.members();
  if (const auto own = std::ranges::find(members, member_of(event)); own != members.end()) {
    // A client keeps no place, so a flood of signals would shut its cancellation out.
    const bool follows_signals = is_cancellation(event.method) && !event.has_caller();
    return kept.any_ends_the_wait(kept.arrival) ||
           (follows_signals &&
            has_earlier_signal(step, event.entity, {members.begin(), own}, kept.arrival));
  }
  // Any later wait that one signal can end, another of the same method can end too.
  return is_signal(step.host.application->schema(), event) && !kept.wait.has_ended() &&
         kept.any_parked(kept.arrival, std::bind_front(std::equal_to(), member_of(event)));
}

}  // namespace

bool may_end_a_wait(const Schema& schema, const Event& event) {
  const Schema::Type* const type = schema.stored_type(event.entity.type);
  return type && type->is_workflow && event.cause != Event::Cause::Timer &&
         (event.method == kReplyMethod || is_cancellation(event.method) ||
          is_signal(schema, event));
}

void fire_timeout(ShardStep& step, const std::string& key) {
  const Event event = timer_in(key);
  // A signal that waits for room has come before the deadline, or the timer would be gone.
  if (has_left_queue(admit_awaited_signal(step, event.entity)) || step.is_interrupted()) return;
  if (awaits_expected_event(step, event.entity)) {
    step.effects.count_state("timeout waits for an expected event");
    return step.postpone_timer(key);
  }
  if (step.dispatch_timer(key)) return;
  // Setting the timer again, as for an entity, would move its place in the order.
  step.defer_timer(key, ShardStep::no_room());
}

bool run_earlier_events(ShardStep& step, const Event& event) {
  step.end_grace_period(event);
  if (!fire_expired_timeouts(step, event.entity)) return false;
  while (passes_awaited_signal(step, event)) {
    if (step.is_exhausted()) return false;
    const Retried retried = admit_awaited_signal(step, event.entity);
    if (retried == Retried::NoRoom || step.is_interrupted()) return false;
    if (retried != Retried::Moved) return fire_expired_timeouts(step, event.entity);
  }
  return true;
}

void defer_expired_timeout(ShardStep& step, const EntityId& entity) {
  if (const auto key = expired_timeout(step, entity))
    step.defer_timer(*key, obstructed(Outcome::Obstacle::Timeout, "it has expired, and runs next"));
}

bool has_expired_timeout(ShardStep& step, const EntityId& entity) {
  return expired_timeout(step, entity).has_value();
}

std::uint64_t take_arrival(ShardStep& step, const Message& message) {
  // An event keeps the place that it has reserved, unless it would pass its sender's earlier sends.
  if (const auto reserved = reserved_arrival(step, message)) {
    const std::string queue = queue_of(message);
    if (!step.records.table().first(queue, with_sequence(queue, *reserved)) &&
        !has_later_signal_of_sender(step, message, *reserved))
      return *reserved;
  }
  return step.records.take_sequences(partition_of(message.event.entity.key), 1);
}

std::optional<Outcome> order_obstacle(const ShardStep& step, const Message& message,
                                      std::uint64_t arrival) {
  using Obstacle = Outcome::Obstacle;
  const Event& event = message.event;
  const bool is_timeout = event.method == kTimeoutMethod;
  if (!is_timeout && !may_end_a_wait(step.host.application->schema(), event)) return std::nullopt;
  const bool may_follow_signal = is_timeout || is_cancellation(event.method);
  if (!KeptEvents::exist(step, event.entity) &&
      !(may_follow_signal && has_waiting_signal(step, event.entity)))
    return std::nullopt;
  const KeptEvents kept(step, message, arrival);
  if (is_timeout) {
    if (!kept.hold_back_timeout(arrival)) return std::nullopt;
    step.effects.count_state("timeout held back by an earlier event");
    return obstructed(
        Obstacle::Timeout,
        "an event that has come before its deadline is parked, and has to take effect first");
  }
  if (follows_parked_timeout(step, event, kept)) {
    step.effects.count_state("event held back by an earlier timeout");
    return obstructed(Obstacle::Timeout,
                      "the workflow's timeout is parked, and has to take effect first");
  }
  if (!follows_rival(step, event, kept)) return std::nullopt;
  step.effects.count_state("event held back by an earlier event");
  return obstructed(Obstacle::EarlierEvent,
                    "an earlier event could end the same wait, and has to take effect first; `ovid "
                    "entities FILE AGENT show TYPE/KEY` lists it");
}

std::vector<std::string> pending_members(const ShardStep& step, const Message& message,
                                         std::uint64_t arrival) {
  std::set<std::string> members = waiting_members(step, message.event.entity, arrival);
  if (KeptEvents::exist(step, message.event.entity)) {
    const KeptEvents kept(step, message, arrival);
    // A `first` that waits for a pending event must go on waiting when a yet earlier one runs.
    const std::uint64_t before = kept.wait.has_ready_member() ? kJustArrived : kept.arrival;
    const auto add = [&](const std::string& member) {
      members.insert(member);
      return false;
    };
    kept.any_parked(before, add);
    kept.any_expected(before, add);
  }
  return {members.begin(), members.end()};
}

}  // namespace ovid::entities
