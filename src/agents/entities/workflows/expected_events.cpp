#include "agents/entities/workflows/expected_events.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

ExpectedEvent expected_event_of(const Message& message) {
  const bool is_send = message.event.cause == Event::Cause::Send;
  return {member_of(message.event), message.event.cause,
          is_send ? partition_of(message.from.key) : Partition{},
          is_send ? message.number : message.sequence};
}

/// Returns the key of the event's timer up to its arrival.
std::string timer_prefix_of(const Message& message) {
  const ExpectedEvent event = expected_event_of(message);
  return timer_key(message.event.entity, kExpectMethod,
                   fmt::format("[{},{},{},{},", nlohmann::json(event.member).dump(),
                               static_cast<int>(event.cause), int{event.lane}, event.number));
}

bool may_be_expected(const ShardRecords& records, const Event& event) {
  return may_end_a_wait(records.schema(), event) && records.first(expected_prefix(event.entity));
}

}  // namespace

ExpectedEvent expected_event_in(std::string_view key) {
  const auto items = nlohmann::json::parse(timer_in(key).arguments);
  return {items.at(0), items.at(1), items.at(2), items.at(3), items.at(4)};
}

std::optional<std::string> find_expected(const ShardRecords& records, const Message& message) {
  if (!may_be_expected(records, message.event)) return std::nullopt;
  const auto timer = records.first(timer_prefix_of(message));
  return timer ? std::optional<std::string>(timer->key) : std::nullopt;
}

Message expected_call(const EntityId& workflow, const ExpectedEvent& event) {
  return {{Event::Cause::Call, workflow, event.member.substr(1)}};
}

bool may_still_come(const ShardRecords& records, const EntityId& workflow,
                    const ExpectedEvent& event) {
  if (event.number == 0) return true;
  if (event.cause == Event::Cause::Result)
    return records.first(task_key(workflow, event.number)).has_value();
  const std::string lane = lane_key(Space::Received, partition_of(workflow.key), event.lane);
  return event.number > records.get<std::uint64_t>(lane).value_or(0);
}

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

bool can_be_expected(const ShardRecords& records, const Message& message) {
  return records.rules().expects_events && records.continues_workflow(message.event) &&
         may_still_come(records, message.event.entity, expected_event_of(message));
}

void add_expected(ShardRecords& records, const Message& message) {
  records.count_state("event expected again");
  const std::uint64_t arrival =
      expected_event_of(message).number == 0
          ? 0
          : records.take_sequences(partition_of(message.event.entity.key), 1);
  records.set_timer(fmt::format("{}{}]", timer_prefix_of(message), arrival), kExpectedTime);
}

void extend_expected(ShardRecords& records, const std::string& key) {
  const base::Duration deadline = records.get<StoredTimer>(key).value().deadline;
  if (deadline >= records.now(partition_in(key)) + kRetryWindow) return;
  records.remove_timer(key);
  records.set_timer(key, kExpectedTime);
}

void stop_expecting(ShardRecords& records, const Message& message) {
  if (!may_be_expected(records, message.event)) return;
  // A send that is parked may have been refused, and is then not the one of an undone step.
  if (message.number != 0 && records.continues_workflow(message.event) &&
      !records.first(queue_of(message)))
    if (const auto undone = find_expected(records, {message.event, message.from}))
      records.remove_timer(*undone);
  const auto key = find_expected(records, message);
  if (!key) return;
  records.remove_timer(*key);
  if (records.first(prefix_of(Space::Parked, message.event.entity))) records.review_parked();
}

std::vector<ExpectedEvent> expected_events(const ShardRecords& records, const EntityId& workflow) {
  std::vector<ExpectedEvent> events;
  const std::string prefix = expected_prefix(workflow);
  if (!records.first(prefix)) return events;
  records.table().scan(prefix, {}, [&](table::Table::Entry timer) {
    if (ExpectedEvent event = expected_event_in(timer.key);
        may_still_come(records, workflow, event))
      events.push_back(std::move(event));
    return true;
  });
  return events;
}

std::optional<std::uint64_t> reserved_arrival(const ShardRecords& records, const Message& message) {
  const auto key = message.event.has_caller() ? std::nullopt : find_expected(records, message);
  return key ? std::optional(expected_event_in(*key).arrival) : std::nullopt;
}

}  // namespace ovid::entities
