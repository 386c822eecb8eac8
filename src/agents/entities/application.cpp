#include "agents/entities/application.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/json/parts.hpp"
#include "core/base/check.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/layout/level.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kRefusalClassBytesMax = 512;
constexpr std::size_t kTaskErrorBytesMax = 1024;

template <typename Item>
const Item* item_with(const std::vector<Item>& items, std::string Item::*member,
                      std::string_view name) {
  const auto found = std::ranges::find(items, name, member);
  return found == items.end() ? nullptr : &*found;
}

/// Returns a JSON array with this first item, followed by those of the context.
std::string with_context(const std::string& first, const std::string& context) {
  return "[" + first + (context == "[]" ? "]" : "," + context.substr(1));
}

std::optional<std::size_t> number_in(std::string_view array, std::size_t index) {
  const std::vector<JsonPart> items = json_parts(array);
  return index < items.size() ? base::numbers::whole<std::size_t>(items[index].value)
                              : std::nullopt;
}

}  // namespace

std::string oversized(std::string_view what, std::size_t bytes, std::size_t limit) {
  return fmt::format("{} has {} bytes; the limit is {}", what, bytes, limit);
}

std::string text_of(const EntityId& entity) {
  return base::shown(entity.type) + "/" + base::shown(entity.key);
}

std::string key_objection(std::string_view key) {
  if (key.empty()) return "the key is empty";
  if (key.size() > kKeyBytesMax) return oversized("the key", key.size(), kKeyBytesMax);
  if (!base::is_printable(key)) return "the key has a control character, or is not UTF-8";
  return {};
}

const Schema::Method* Schema::Type::method_named(std::string_view wanted) const {
  const Method* current = item_with(methods, &Method::name, wanted);
  return current ? current : item_with(methods, &Method::stored_name, wanted);
}

const Schema::Type* Schema::type_named(std::string_view wanted) const {
  // Clients that were written before a rename still use the stored name.
  const Type* current = item_with(types, &Type::name, wanted);
  return current ? current : stored_type(wanted);
}

const Schema::Type* Schema::stored_type(std::string_view stored) const {
  return item_with(types, &Type::stored_name, stored);
}

const Schema::Method* Schema::stored_method(std::string_view type, std::string_view method) const {
  const Type* known = stored_type(type);
  return known ? item_with(known->methods, &Method::stored_name, method) : nullptr;
}

const Schema::Task* Schema::stored_task(std::string_view stored) const {
  return item_with(tasks, &Task::stored_name, stored);
}

EntityId Schema::shown(EntityId entity) const {
  if (const Type* type = stored_type(entity.type)) entity.type = type->name;
  return entity;
}

std::string Schema::shown_method(std::string_view type, std::string_view method) const {
  const Method* found = stored_method(type, method);
  return found ? found->name : std::string(method);
}

std::string Schema::shown_task(std::string_view task) const {
  const Task* found = stored_task(task);
  return found ? found->name : std::string(task);
}

Event Send::event(const EntityId& sender) const {
  Event sent{Event::Cause::Send, to, method, arguments};
  if (!context.empty()) sent.reply_to = {sender, context};
  return sent;
}

bool TaskCancellation::covers(const std::string& task_name, const std::string& task_arguments,
                              const std::optional<Continuation>& then) const {
  if (task_name != name) return false;
  if (!position) return sorted_json(task_arguments) == sorted_json(arguments);
  return then && then->method == kReplyMethod && position_in(then->context) == *position;
}

bool TaskCancellation::covers_reply(const Event& event) const {
  return position && event.method == kReplyMethod && replied_position(event) == *position;
}

agent::Level Environment::level() {
  return cluster::kLevels.max;
}

std::string large_state_warning(std::size_t bytes) {
  return fmt::format(
      "has a state of {} KiB, all of which each step decodes and writes; keep large collections in "
      "a table (docs/applications/tables.md)",
      bytes >> 10);
}

StoredState state_after(StoredState before, const Outcome& outcome, std::uint32_t version) {
  StoredState after{version, outcome.state, before.revision, std::move(before.tables)};
  for (const TableChange& change : outcome.table_changes) {
    const Tables::Range changed = range_of(change);
    after.revision -= after.tables.digest(changed);
    after.tables.apply(change, version);
    after.revision += after.tables.digest(changed);
  }
  return after;
}

std::string decoding_error_in_parts(Application& application, const EntityId& entity,
                                    StoredState state) {
  if (state.tables.empty()) return application.decoding_error(entity, state);
  std::string error;
  Tables(state.tables).for_each_part([&](const Tables& part) {
    state.tables = part;
    error = application.decoding_error(entity, state);
    return error.empty();
  });
  return error;
}

TaskResult checked_result(TaskResult result) {
  if (!result.ends_task()) result.text = base::truncated(result.text, kTaskErrorBytesMax);
  if (result.text.size() <= kJsonBytesMax) return result;
  if (result.end == TaskResult::End::Returned)
    return {TaskResult::End::Unstorable,
            oversized("the result", result.text.size(), kJsonBytesMax)};
  const auto reason = nlohmann::json::parse(result.text, nullptr, false);
  return refusal(base::truncated(reason.is_string() ? reason.get<std::string>() : result.text,
                                 kReasonBytesMax),
                 std::move(result.refusal_class));
}

TaskResult refusal(std::string_view reason, std::string refusal_class) {
  return {
      .end = TaskResult::End::Refused,
      .text = nlohmann::json(reason).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace),
      .refusal_class = std::move(refusal_class)};
}

TaskResult giving_up(std::uint32_t failures, std::string_view error) {
  TaskResult result = refusal(
      failures == 0 ? fmt::format("gave up at its deadline{}{}", error.empty() ? "" : ": ", error)
                    : fmt::format("gave up after {} failed attempt{}: {}", failures,
                                  failures == 1 ? "" : "s", error));
  result.has_given_up = true;
  return result;
}

std::string reply_of(const TaskResult& end) {
  const bool has_returned = end.end == TaskResult::End::Returned;
  const bool has_class =
      !end.refusal_class.empty() && end.refusal_class.size() <= kRefusalClassBytesMax;
  return fmt::format(R"({{{}"{}":{}}})",
                     has_class ? R"("class":)" + refusal(end.refusal_class).text + "," : "",
                     has_returned       ? "result"
                     : end.has_given_up ? "gave_up"
                                        : "refusal",
                     end.text);
}

Send reply_to_caller(const ReplyAddress& caller, const TaskResult& end) {
  return {caller.entity, kReplyMethod, with_context(reply_of(end), caller.context)};
}

std::optional<std::size_t> position_in(std::string_view context) {
  return number_in(context, 0);
}

std::optional<std::size_t> replied_position(const Event& reply) {
  return number_in(reply.arguments, 1);
}

std::optional<Event> event_after(const EntityId& entity, const Task& task,
                                 const TaskResult& result) {
  base::check(result.ends_task(), "a failed attempt does not end its task");
  const auto& next = result.end == TaskResult::End::Returned ? task.then : task.otherwise;
  if (!next) return std::nullopt;
  return Event{
      Event::Cause::Result, entity, next->method,
      with_context(next->method == kReplyMethod ? reply_of(result) : result.text, next->context)};
}

}  // namespace ovid::entities
