#include "agents/entities/host/decisions.hpp"

#include <algorithm>

#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {

SendOrder decide_send(const ShardRecords& records, const Message& send) {
  const std::string lane =
      lane_key(Space::Received, partition_of(send.event.entity.key), partition_of(send.from.key));
  const std::uint64_t received = records.get<std::uint64_t>(lane).value_or(0);
  if (send.number <= received) return SendOrder::Duplicate;
  if (send.number > received + 1) return SendOrder::AfterGap;
  return send.version > records.host().version ? SendOrder::LaterVersion : SendOrder::Next;
}

bool follows_parked_send(const ShardRecords& records, const Message& message,
                         std::uint64_t arrival) {
  const auto first = records.first(queue_of(message));
  return first && sequence_in(first->key) < arrival;
}

bool may_retry(const ShardRecords& records, const Parked& parked) {
  return parked.code != records.host().code && !forgets_too_early(records, parked.message.event);
}

Disposition decide_disposition(const ShardRecords& records, const Outcome& outcome) {
  if (outcome.end == Outcome::End::Returned) return Disposition::Apply;
  return outcome.lacks_room() && records.rules().lets_signals_wait ? Disposition::WaitForRoom
                                                                   : Disposition::Park;
}

TimerAction decide_timer(const ShardRecords& records, const Event& timer) {
  if (timer.method == kTimeoutMethod) return TimerAction::FireTimeout;
  if (timer.method == kAdmitMethod) return TimerAction::AdmitSignals;
  if (timer.method == kExpectMethod) return TimerAction::ReviewExpectedEvent;
  if (timer.method != kForgetMethod) return TimerAction::Dispatch;
  if (provisional_deadlines(records, timer.entity).retention) return TimerAction::Postpone;
  return forgets_too_early(records, timer) ? TimerAction::ForgetLater : TimerAction::Forget;
}

std::optional<base::Duration> decide_expectation(const ShardRecords& records,
                                                 const EntityId& workflow,
                                                 const ExpectedEvent& event,
                                                 std::optional<base::Duration> suspension) {
  if (!may_still_come(records, workflow, event)) return std::nullopt;
  // The obstacle lasts this much longer, which is negative once it has ended.
  base::Duration lasts =
      records.host().obstructed_at.value() - records.access().peek_time().elapsed;
  if (event.cause == Event::Cause::Call) {
    lasts = std::max(lasts, suspension.value_or(lasts));
    if (decide_turn(records, expected_call(workflow, event), kJustArrived) != Turn::Now) lasts = {};
  }
  const base::Duration left = std::min(lasts, base::Duration()) + kExpectedTime;
  return left > base::Duration() ? std::optional(left) : std::nullopt;
}

std::optional<base::Duration> end_of_short_retention(const ShardRecords& records,
                                                     const Event& event) {
  const base::Duration grace = records.grace_period_of(event.entity);
  if (grace == base::Duration() || is_hidden(event.method) || is_cancellation(event.method))
    return std::nullopt;
  const auto timer = records.get<StoredTimer>(timer_key(event.entity, kForgetMethod, "[]"));
  if (!timer || !records.wait_of(event.entity).has_ended() ||
      provisional_deadlines(records, event.entity).retention)
    return std::nullopt;
  return timer->deadline - grace;
}

bool keeps_its_key(const ShardRecords& records, const EntityId& workflow) {
  return !records.table().find(timer_key(workflow, kForgetMethod, "[]")) &&
         !records.first(parked_prefix(workflow, Event::Cause::Timer));
}

bool asks_for_open_result(const Schema& schema, const Event& event,
                          const std::optional<StoredState>& state) {
  return event.cause == Event::Cause::Query && event.method == kWorkflowResultQuery &&
         event.arguments == "{}" && state && state->wait &&
         schema.stored_type(event.entity.type)->is_workflow;
}

bool forgets_too_early(const ShardRecords& records, const Event& event) {
  return event.method == kForgetMethod &&
         (records.first(parked_prefix(event.entity, Event::Cause::Send)) ||
          records.first(timer_key(event.entity, kAdmitMethod, "[]")));
}

}  // namespace ovid::entities
