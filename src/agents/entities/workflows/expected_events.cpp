#include "agents/entities/workflows/expected_events.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// The host sees the end of an obstacle up to one sleep late. With this surplus, most retries also
/// leave their timer as it is.
constexpr base::Duration kExpectedTime = kRetryWindow + kSleepMax;

ExpectedEvent expected_event_of(const Message& message) {
  const bool is_send = message.event.cause == Event::Cause::Send;
  return {member_of(message.event), message.event.cause,
          is_send ? partition_of(message.from.key) : Partition{},
          is_send ? message.number : message.sequence};
}

ExpectedEvent expected_event_in(std::string_view key) {
  const auto items = nlohmann::json::parse(timer_in(key).arguments);
  return {items.at(0), items.at(1), items.at(2), items.at(3), items.at(4)};
}

/// Returns the key of the event's timer up to its arrival.
std::string timer_prefix_of(const Message& message) {
  const ExpectedEvent event = expected_event_of(message);
  return timer_key(message.event.entity, kExpectMethod,
                   fmt::format("[{},{},{},{},", nlohmann::json(event.member).dump(),
                               static_cast<int>(event.cause), int{event.lane}, event.number));
}

bool may_be_expected(const ShardStep& step, const Event& event) {
  return may_end_a_wait(step.host.application->schema(), event) &&
         step.records.first(expected_prefix(event.entity));
}

std::optional<std::string> find_expected(const ShardStep& step, const Message& message) {
  if (!may_be_expected(step, message.event)) return std::nullopt;
  const auto timer = step.records.first(timer_prefix_of(message));
  return timer ? std::optional<std::string>(timer->key) : std::nullopt;
}

Message expected_call(const EntityId& workflow, const ExpectedEvent& event) {
  return {{Event::Cause::Call, workflow, event.member.substr(1)}};
}

/// A send may have been dropped, and a task cancelled.
bool may_still_come(const ShardStep& step, const EntityId& workflow, const ExpectedEvent& event) {
  if (event.number == 0) return true;
  if (event.cause == Event::Cause::Result)
    return step.records.first(task_key(workflow, event.number)).has_value();
  const std::string lane = lane_key(Space::Received, partition_of(workflow.key), event.lane);
  return event.number > step.records.get<std::uint64_t>(lane).value_or(0);
}

}  // namespace

std::string expected_prefix(const EntityId& workflow) {
  return timer_key(workflow, kExpectMethod, {});
}

std::string without_numbers(std::string_view timer) {
  const Event event = timer_in(timer);
  if (event.method != kExpectMethod) return std::string(timer);
  auto items = nlohmann::json::parse(event.arguments);
  items.at(3) = items.at(4) = 0;
  return timer_key(event.entity, kExpectMethod, items.dump());
}

void expect_event(ShardStep& step, const Message& message) {
  const EntityId& workflow = message.event.entity;
  if (!step.rules.expects_events || !step.continues_workflow(message.event) ||
      !may_still_come(step, workflow, expected_event_of(message)))
    return;
  const Partition partition = partition_of(workflow.key);
  std::optional<std::string> key = find_expected(step, message);
  if (key) {
    const base::Duration deadline = step.records.get<StoredTimer>(*key).value().deadline;
    if (deadline >= step.records.now(partition) + kRetryWindow) return;
    step.remove_timer(*key);
  } else {
    if (has_expired_timeout(step, workflow)) return;
    step.effects.count_state("event expected again");
    const std::uint64_t arrival =
        expected_event_of(message).number == 0 ? 0 : step.records.take_sequences(partition, 1);
    key = fmt::format("{}{}]", timer_prefix_of(message), arrival);
  }
  step.set_timer(*key, kExpectedTime);
}

void stop_expecting(ShardStep& step, const Message& message) {
  if (!may_be_expected(step, message.event)) return;
  // A send that is parked may have been refused, and is then not the one of an undone step.
  if (message.number != 0 && step.continues_workflow(message.event) &&
      !step.records.first(queue_of(message)))
    if (const auto undone = find_expected(step, {message.event, message.from}))
      step.remove_timer(*undone);
  const auto key = find_expected(step, message);
  if (!key) return;
  step.remove_timer(*key);
  if (step.records.first(prefix_of(Space::Parked, message.event.entity))) step.review_parked();
}

void renew_expected_events(ShardStep& step, const EntityId& workflow) {
  for (const ExpectedEvent& event : expected_events(step, workflow))
    if (event.cause == Event::Cause::Call) expect_event(step, expected_call(workflow, event));
}

void review_expected_event(ShardStep& step, const std::string& key) {
  step.remove_timer(key);
  const EntityId workflow = entity_in(key);
  const ExpectedEvent event = expected_event_in(key);
  if (!may_still_come(step, workflow, event)) return;
  // The obstacle lasts this much longer, which is negative once it has ended.
  base::Duration lasts = step.host.obstructed_at.value() - step.records.ask_time().elapsed;
  if (event.cause == Event::Cause::Call) {
    const Message call = expected_call(workflow, event);
    lasts = std::max(lasts, step.runs.suspension_of(call.event).value_or(lasts));
    if (order_obstacle(step, call, kJustArrived)) lasts = {};
  }
  if (lasts + kExpectedTime > base::Duration())
    step.set_timer(key, std::min(lasts, base::Duration()) + kExpectedTime);
}

std::vector<ExpectedEvent> expected_events(const ShardStep& step, const EntityId& workflow) {
  std::vector<ExpectedEvent> events;
  const std::string prefix = expected_prefix(workflow);
  if (!step.records.first(prefix)) return events;
  step.records.table().scan(prefix, {}, [&](table::Table::Entry timer) {
    if (ExpectedEvent event = expected_event_in(timer.key); may_still_come(step, workflow, event))
      events.push_back(std::move(event));
    return true;
  });
  return events;
}

std::optional<std::uint64_t> reserved_arrival(const ShardStep& step, const Message& message) {
  const auto key = message.event.has_caller() ? std::nullopt : find_expected(step, message);
  return key ? std::optional(expected_event_in(*key).arrival) : std::nullopt;
}

}  // namespace ovid::entities
