#include "agents/entities/outcome_checks.hpp"

#include <algorithm>
#include <exception>

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/signature.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

/// What each send, timer and task counts towards kEffectsBytesMax, besides its texts.
constexpr std::size_t kEffectOverheadBytes = 128;
constexpr std::ptrdiff_t kClearsMax = 256;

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
  outcome.sends.push_back(reply_to_caller(*event.reply_to, end));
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

std::optional<std::string> refusal_in(const Schema& schema, const Event& event,
                                      const Outcome& outcome) {
  using End = Outcome::End;
  // A start succeeds even if the function then refuses, before its first await.
  if (const auto* const method =
          outcome.awaited == "" ? schema.stored_method(event.entity.type, event.method) : nullptr;
      method && method->starts_workflow)
    if (const std::string_view reason = workflow_refusal(outcome.state); !reason.empty())
      return std::string(reason);
  const bool is_refused = outcome.end == End::Refused || outcome.end == End::Invalid ||
                          (outcome.keeps_state && !outcome.text.empty());
  return is_refused ? std::optional(outcome.text) : std::nullopt;
}

}  // namespace ovid::entities
