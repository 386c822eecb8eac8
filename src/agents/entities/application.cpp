#include "agents/entities/application.hpp"

#include <algorithm>
#include <exception>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/signature.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/layout/level.hpp"

namespace ovid::entities {
namespace {

/// What each send, timer and task counts towards kEffectsBytesMax, besides its texts.
constexpr std::size_t kEffectOverheadBytes = 128;
constexpr std::ptrdiff_t kClearsMax = 256;
constexpr std::size_t kReasonBytesMax = 4096;
constexpr std::size_t kRefusalClassBytesMax = 512;
constexpr std::size_t kTaskErrorBytesMax = 1024;

template <typename Item>
const Item* item_with(const std::vector<Item>& items, std::string Item::*member,
                      std::string_view name) {
  const auto found = std::ranges::find(items, name, member);
  return found == items.end() ? nullptr : &*found;
}

std::string oversized(std::string_view what, std::size_t bytes, std::size_t limit) {
  return fmt::format("{} has {} bytes; the limit is {}", what, bytes, limit);
}

/// Checks the effects of one handler against the limits.
class EffectLimits {
 public:
  void add(std::string_view kind, std::string_view name, std::string_view arguments,
           std::size_t limit = kJsonBytesMax) {
    bytes_ += kEffectOverheadBytes + name.size() + arguments.size();
    if (name.empty() || name.size() > kNameBytesMax || name.find('\0') != std::string_view::npos)
      reject(fmt::format("{} has the invalid name \"{}\"", kind, base::shown(name)));
    else if (!arguments.starts_with('[') || !arguments.ends_with(']'))
      reject(fmt::format("the arguments of {} {} are not a JSON array", kind, name));
    else if (arguments.size() > limit)
      reject(oversized(fmt::format("{} {}", kind, name), arguments.size(), limit));
  }
  void add(const Send& send, const Schema& schema) {
    bytes_ += send.to.key.size();
    if (!schema.stored_type(send.to.type))
      reject(fmt::format("cannot send to {}, which is not a type of this application",
                         base::shown(send.to.type)));
    if (const std::string why = key_objection(send.to.key); !why.empty())
      reject(fmt::format("cannot send to {}.{}: {}", send.to.type, send.method, why));
    if (!send.context.empty() && !(send.context.starts_with('[') && send.context.ends_with(']')))
      reject(fmt::format("the context of the call of {} is not a JSON array", send.method));
    if (send.context.empty()) return add("the message to", send.method, send.arguments);
    add("the message to", send.method, send.arguments + send.context);
  }
  void add(const TimerChange& timer) {
    if (timer.delay > kDelayMax)
      reject(fmt::format("the delay of timer {} is over 100 years", timer.method));
    add("timer", timer.method, timer.arguments, kTimerArgumentsBytesMax);
  }
  void add(const Task& task) {
    add("task", task.name, task.arguments);
    for (const auto* next : {&task.then, &task.otherwise})
      if (*next) add("the context of", (*next)->method, (*next)->context);
  }
  std::string violation() const {
    return violation_.empty() && bytes_ > kEffectsBytesMax
               ? oversized("the sum of the sends, timers and tasks", bytes_, kEffectsBytesMax)
               : violation_;
  }

 private:
  void reject(std::string why) {
    if (violation_.empty()) violation_ = std::move(why);
  }

  std::size_t bytes_ = 0;
  std::string violation_;
};

/// A finished workflow keeps the fields that have grown into the reserve, but its result must fit.
bool may_use_reserve(const std::string& state) {
  const std::string end = workflow_end_text(state);
  return end.empty() ? is_open_workflow(state) : end.size() <= kJsonBytesMax;
}

std::string violation_by(const Outcome& outcome, const Event& event, const Schema& schema) {
  if (outcome.text.size() > kJsonBytesMax)
    return oversized("the result", outcome.text.size(), kJsonBytesMax);
  if (event.cause == Event::Cause::Query)
    return outcome.deletes || !outcome.sends.empty() || !outcome.timers.empty() ||
                   !outcome.tasks.empty() || !outcome.cancellations.empty() ||
                   !outcome.table_changes.empty()
               ? "a query must have no effects"
               : "";
  if (!outcome.deletes && outcome.state.size() > kJsonBytesMax && may_use_reserve(outcome.state)) {
    constexpr std::size_t kLimit = kJsonBytesMax + kWorkflowReserveBytes;
    if (outcome.state.size() > kLimit)
      return oversized("the state with its reserve", outcome.state.size(), kLimit);
  } else if (!outcome.deletes && outcome.state.size() > kJsonBytesMax) {
    return oversized("the state", outcome.state.size(), kJsonBytesMax) +
           ", so keep large collections in a table";
  }
  if (std::string why = table_objection(event.entity, outcome.table_changes); !why.empty())
    return why;
  EffectLimits limits;
  for (const Send& send : outcome.sends) limits.add(send, schema);
  for (const TimerChange& timer : outcome.timers) limits.add(timer);
  for (const Task& task : outcome.tasks) limits.add(task);
  for (const TaskCancellation& each : outcome.cancellations)
    limits.add("task", each.name, each.arguments);
  return limits.violation();
}

/// Words the reply to a client's unfit arguments, so that it is the same in every language.
std::string objection_to_arguments(const Event& event, const Schema& schema) {
  const Schema::Method* method = schema.stored_method(event.entity.type, event.method);
  if (!method || method->parameters.empty()) return {};
  std::string arguments = event.arguments;
  return Signature(*schema.stored_type(event.entity.type), *method).bind(arguments);
}

/// Returns a JSON array with this first item, followed by those of the context.
std::string with_context(const std::string& first, const std::string& context) {
  return "[" + first + (context == "[]" ? "]" : "," + context.substr(1));
}

/// Returns the first argument of kReplyMethod.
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

/// Adds the reply to a workflow's call. A failure has none, because its event is parked.
Outcome with_reply(Outcome outcome, const Event& event, const Schema& schema) {
  using End = Outcome::End;
  const Schema::Method* const method = schema.stored_method(event.entity.type, event.method);
  const bool is_query = method != nullptr && method->access == Schema::Access::Query;
  if (outcome.keeps_state && outcome.state.empty() && !is_query)
    return {End::Failed, "the worker's reply has no state"};
  if (!method) return outcome;
  TaskResult end{TaskResult::End::Returned, outcome.text};
  if (outcome.end == End::Refused || (outcome.end == End::NotYet && is_query)) {
    const bool has_no_reason = outcome.end == End::NotYet && outcome.text.empty();
    end = refusal(has_no_reason ? "not yet" : base::truncated(outcome.text, kReasonBytesMax),
                  outcome.refusal_class);
    outcome = {.text = end.text,
               .log = std::move(outcome.log),
               .keeps_state = true,
               .obstacle = outcome.obstacle};
  } else if (outcome.end != End::Returned || method->starts_workflow) {
    return outcome;
  } else if (is_query) {
    outcome = {.log = std::move(outcome.log), .keeps_state = true};
  }
  outcome.sends.push_back(
      {event.reply_to->entity, kReplyMethod, with_context(reply_of(end), event.reply_to->context)});
  return outcome;
}

/// The work has happened, so its caller learns that the result is lost.
void replace_oversized_reply(Send& send) {
  if (send.method != kReplyMethod || send.arguments.size() <= kJsonBytesMax) return;
  const std::vector<JsonPart> parts = json_parts(send.arguments);
  if (parts.empty()) return;
  const std::string_view result = parts.front().value;
  TaskResult end = refusal(oversized("the result", send.arguments.size(), kJsonBytesMax));
  end.has_given_up = true;
  send.arguments.replace(static_cast<std::size_t>(result.data() - send.arguments.data()),
                         result.size(), reply_of(end));
}

}  // namespace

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

Outcome run_handler(Application& application, const Event& event, const StoredState* state,
                    Environment& environment) {
  Outcome outcome;
  try {
    outcome = application.handle(event, state, environment);
  } catch (const std::exception& error) {
    outcome = {Outcome::End::Failed, error.what()};
  }
  return checked_outcome(std::move(outcome), event, application.schema());
}

Outcome checked_outcome(Outcome outcome, const Event& event, const Schema& schema) {
  if (event.reply_to && !outcome.is_replied)
    outcome = with_reply(std::move(outcome), event, schema);
  outcome.is_replied = event.reply_to.has_value();
  if (outcome.end == Outcome::End::Returned) {
    for (TimerChange& timer : outcome.timers)
      if (timer.delay) timer.delay = std::max(*timer.delay, base::Duration());
    if (outcome.deletes) outcome.table_changes.clear();
    std::ranges::for_each(outcome.sends, replace_oversized_reply);
    std::string violation = violation_by(outcome, event, schema);
    if (violation.empty()) return outcome;
    outcome.end = Outcome::End::Failed;
    outcome.text = std::move(violation);
  } else if (outcome.end == Outcome::End::NotYet && event.cause != Event::Cause::Query) {
    outcome.end = Outcome::End::Failed;
    outcome.text = "only a query may answer that it has no result yet";
  } else if (outcome.end == Outcome::End::Invalid && event.has_caller()) {
    if (std::string why = objection_to_arguments(event, schema); !why.empty())
      outcome.text = std::move(why);
  }
  return {.end = outcome.end,
          .text = base::truncated(outcome.text, kReasonBytesMax),
          .log = std::move(outcome.log),
          .obstacle = outcome.obstacle};
}

Outcome full_queue_outcome(const Event& signal, const Schema& schema) {
  return checked_outcome({.end = Outcome::End::Refused,
                          .text = "the workflow has too many signals that it has not received",
                          .obstacle = Outcome::Obstacle::FullQueue},
                         signal, schema);
}

std::string large_state_warning(std::size_t bytes) {
  return fmt::format(
      "has a state of {} KiB, all of which each step decodes and writes; keep large collections in "
      "a table (docs/applications/tables.md)",
      bytes >> 10);
}

std::string table_objection(const EntityId& entity, const std::vector<TableChange>& changes) {
  const auto clears = std::ranges::count(changes, "", &TableChange::key);
  if (clears > kClearsMax)
    return fmt::format("the step clears {} tables; the limit is {}", clears, kClearsMax);
  std::size_t bytes = 0;
  for (const auto& [table, key, value] : changes) {
    const std::size_t value_bytes = value ? value->size() : 0;
    if (value_bytes > kJsonBytesMax)
      return oversized(base::shown(entry_text(table, key)), value_bytes, kJsonBytesMax);
    bytes += kTableChangeOverheadBytes + entity.type.size() + entity.key.size() + table.size() +
             key.size() + value_bytes;
  }
  if (bytes <= kTableChangesBytesMax) return {};
  return oversized("the sum of the changes to tables", bytes, kTableChangesBytesMax) +
         fmt::format(", for {} changes that each count with their entity's type and key",
                     changes.size());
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
