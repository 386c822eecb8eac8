#include "app/commands/entities/entity_items.hpp"

#include <fmt/format.h>

#include "app/commands/entities/dates.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"

namespace ovid::app {
namespace {

using entities::Item;
using entities::Visit;

std::string cause_of(const Item& parked) {
  using Cause = entities::Event::Cause;
  if (parked.is_parked) return "task";
  return parked.cause == Cause::Send ? "send" : parked.cause == Cause::Timer ? "timer" : "result";
}

std::string progress_of_task(const Item& task) {
  if (task.is_parked) return ", parked: " + task.error;
  if (task.failures > 0)
    return fmt::format(", after {}: {}", base::counted(task.failures, "attempt"), task.error);
  return task.error.empty() ? "" : ": " + task.error;  // An interruption is no failure.
}

std::string invocation_at(const entities::EntityId& receiver, const Item& item) {
  const std::string path = entities::path_of(receiver);
  return item.is_hidden ? fmt::format("{} ({})", path, item.method)
                        : fmt::format("{}/{} {}", path, item.method, item.json);
}

std::string unescaped_line(Visit::Subject subject, const Item& item) {
  const std::string entity = entities::path_of(item.entity);
  const std::string date = date_of(item.unix_time);
  const std::string id = item_id(item);
  switch (item.is_parked && !item.wait ? Visit::Subject::Tasks : subject) {
    case Visit::Subject::Entities:
      return entity;
    case Visit::Subject::Timers:
      return fmt::format("{}  {}, due {}", id, invocation_at(item.entity, item), date);
    case Visit::Subject::Messages:
      return fmt::format("{}  {}, {}from {}", id, invocation_at(item.peer, item),
                         item.is_awaited ? "a call " : "", entity);
    case Visit::Subject::Tasks:
      return fmt::format("{}  {} {} of {}, since {}{}", id, item.method, item.json, entity, date,
                         progress_of_task(item));
    case Visit::Subject::Parked:
      break;
  }
  const bool is_send = item.cause == entities::Event::Cause::Send;
  return fmt::format("{}  {}, a {}{}, since {}: {}", id, invocation_at(item.entity, item),
                     item.is_awaited ? "call" : cause_of(item),
                     is_send ? " from " + entities::path_of(item.peer) : "", date,
                     item.error.empty() ? "waits behind an earlier one" : item.error);
}

}  // namespace

ItemJson text_or_null(const std::string& text) {
  return text.empty() ? ItemJson() : ItemJson(text);
}

std::string workflow_outcome_name(entities::WorkflowOutcome outcome) {
  const auto& names = entities::kWorkflowOutcomeNames;
  const auto index = static_cast<std::size_t>(outcome);
  return std::string(index < names.size() ? names[index] : "unknown");
}

std::string wait_text(const entities::Wait& wait) {
  return fmt::format("waits for {}, since {}", wait.text, date_of(wait.unix_time));
}

std::string item_id(const Item& item) {
  if (item.sequence == 0) return {};  // A box of 0.5.0 gives its timers none.
  return fmt::format("{}-{}", entities::partition_of(item.entity.key), item.sequence);
}

ItemJson entity_json(const entities::EntityId& entity) {
  return {{"type", entity.type}, {"key", entity.key}};
}

ItemJson item_json(Visit::Subject subject, const Item& item) {
  if (subject == Visit::Subject::Entities) return entity_json(item.entity);
  const bool is_task = subject == Visit::Subject::Tasks || item.is_parked;
  ItemJson json = ItemJson::object();
  json["id"] = text_or_null(item_id(item));
  json["entity"] = entity_json(item.entity);
  if (is_task) json["task"] = item.method;
  // Scripts that read the parked events find all of their fields in a parked task, too.
  if (subject != Visit::Subject::Tasks) json["method"] = item.method;
  json["arguments"] = item.json;
  if (item.is_awaited) json["awaited"] = true;
  if (subject == Visit::Subject::Timers) json["due"] = date_of(item.unix_time);
  if (subject == Visit::Subject::Messages) json["to"] = entity_json(item.peer);
  if (is_task)
    json.update({{"task_id", item.task_id},
                 {"failures", item.failures},
                 {"parked", item.is_parked},
                 {"then", text_or_null(item.then)},
                 {"otherwise", text_or_null(item.otherwise)}});
  if (subject == Visit::Subject::Parked) {
    const bool is_send = item.cause == entities::Event::Cause::Send;
    json.update(
        {{"cause", cause_of(item)}, {"from", is_send ? entity_json(item.peer) : ItemJson()}});
  }
  if (is_task || subject == Visit::Subject::Parked)
    json.update({{"since", date_of(item.unix_time)}, {"error", text_or_null(item.error)}});
  return json;
}

std::string item_line(Visit::Subject subject, const Item& item) {
  return base::on_one_line(unescaped_line(subject, item));
}

ItemJson open_workflow_json(const Item& item) {
  return {{"entity", entity_json(item.entity)},
          {"waits_for", item.wait.value().text},
          {"since", date_of(item.wait.value().unix_time)},
          {"parked", item.is_parked}};
}

std::string open_workflow_line(const Item& item) {
  return base::on_one_line(fmt::format("{}  {}{}", entities::path_of(item.entity),
                                       wait_text(item.wait.value()),
                                       item.is_parked ? "; an event of it is parked" : ""));
}

bool has_failed(Visit::Subject subject, const Item& item) {
  return !item.error.empty() &&
         (subject == Visit::Subject::Parked || item.is_parked || item.failures > 0);
}

std::string dumped_items(const ItemJson& json) {
  return json.dump(-1, ' ', false, ItemJson::error_handler_t::replace);
}

void ItemPrinter::print(const ItemJson& json, const std::string& line) {
  print_result(is_json_ ? (count_ == 0 ? "[\n" : ",\n") + dumped_items(json) : line + "\n");
  ++count_;
}

void ItemPrinter::end() const {
  if (is_json_) print_result(count_ == 0 ? "[]\n" : "\n]\n");
}

}  // namespace ovid::app
