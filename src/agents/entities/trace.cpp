#include "agents/entities/trace.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/requests.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

using observe::AgentEvent;
using Traced = AgentEvent::Kind;

constexpr std::size_t kTracedTableChangesMax = 5;
constexpr std::size_t kStepTextBytesMax = 200;

std::string reply_text(const Reply& reply) {
  return reply.status == Status::Ok ? reply.text : text_of(reply);
}

/// Adds an event for each field of an entity or a fake that differs between two states.
void add_changed_fields(std::vector<AgentEvent>& events, const std::string& lifeline,
                        std::string_view before, std::string_view state) {
  const auto add = [&](std::string_view field, std::string_view value) {
    if (value != kTableMarker && field != kWorkflowField)
      events.push_back({Traced::Change, lifeline, std::string(field), std::string(value)});
  };
  if (!state.starts_with('{')) {
    if (state != before) add("state", state);
    return;
  }
  std::map<std::string_view, std::string_view> former;
  for (const auto& [field, value] : json_parts(before)) former.emplace(field, value);
  for (const auto& [field, value] : json_parts(state))
    if (const auto known = former.extract(field); !known || known.mapped() != value)
      add(field, value);
  for (const auto& [field, value] : former) add(field, "(removed)");
}

/// Collects the events of one handler.
class HandlerTrace {
 public:
  HandlerTrace(const Schema& schema, const Observation& handled)
      : schema_(schema), handled_(handled), entity_(handled.message.event.entity) {}

  void add_cause(const std::string& caller) {
    const Message& message = handled_.message;
    const std::string text = handler(entity_, message.event.method, message.event.arguments);
    const auto begun_with = [&](const char* hidden, const char* plain) {
      return (is_hidden(message.event.method) ? hidden : plain) + text;
    };
    switch (message.event.cause) {
      case Event::Cause::Call:
      case Event::Cause::Query:
        return add(Traced::Call, caller, text);
      case Event::Cause::Send:
        return add(Traced::Deliver, name(message.from), begun_with("gets ", ""),
                   id_of(message.from, message.sequence));
      case Event::Cause::Timer:
        return add(Traced::Timer, {}, begun_with("fires: ", ""));
      case Event::Cause::Result:
        return add(Traced::Input, {}, begun_with("gets ", "gets the end of a task: "));
    }
  }

  void add_changes(std::string_view before) {
    if (handled_.outcome.keeps_state) {
      if (!handled_.outcome.text.empty()) add(Traced::Note, "refuses:", handled_.outcome.text);
      return;
    }
    if (handled_.outcome.deletes) return add(Traced::Note, "deletes", "itself");
    add_changed_fields(events, name(entity_), before, handled_.outcome.state);
    const std::span changes(handled_.outcome.table_changes);
    const std::size_t shown = std::min(changes.size(), kTracedTableChangesMax);
    for (const auto& [table, key, value] : changes.first(shown))
      if (key.empty())
        add(Traced::Note, "clears", table);
      else
        add(Traced::Change, entry_text(table, key), value.value_or("(removed)"));
    if (shown < changes.size())
      add(Traced::Note, "makes",
          base::counted(changes.size() - shown, "more change") + " to its tables");
  }

  void add_effects() {
    std::uint64_t sequence = handled_.first_sequence;
    for (const Send& send : handled_.outcome.sends)
      add(Traced::Send, name(send.to), handler(send.to, send.method, send.arguments),
          id_of(entity_, sequence++));
    for (const TimerChange& timer : handled_.outcome.timers) {
      if (is_hidden(timer.method)) continue;
      std::string text = handler(entity_, timer.method, timer.arguments);
      if (timer.delay)
        text += fmt::format(" in {:.10g} s", std::chrono::duration<double>(*timer.delay).count());
      add(Traced::Note, timer.delay ? "schedules" : "cancels", std::move(text));
    }
    for (const auto& [task, arguments, position] : handled_.outcome.cancellations) {
      const std::string shown = schema_.shown_task(task);
      add(Traced::Note, "cancels",
          "task " + (position ? shown : invocation_text(shown, arguments)));
    }
    for (const Task& task : handled_.outcome.tasks)
      add(Traced::Note, "runs", invocation_text(schema_.shown_task(task.name), task.arguments));
  }

  /// Shows what the fields of a workflow do not: a signal that has no effect, and a restart.
  void add_run(std::string_view before) {
    if (!handled_.outcome.keeps_state && is_signal(schema_, handled_.message.event) &&
        !workflow_end_text(before).empty())
      add(Traced::Note, "drops", "the signal, because it has ended");
    if (!handled_.outcome.sends_before_restart) return;
    const std::string_view arguments = workflow_arguments(handled_.outcome.state);
    const bool has_arguments = !json_parts(arguments).empty();
    add(Traced::Note, "restarts",
        has_arguments ? invocation_text("with ", arguments) : "from the top");
  }

  void add_wait() {
    const std::optional<std::string>& awaited = handled_.outcome.awaited;
    if (!awaited) return;
    if (awaited->empty())
      add(Traced::Note, "ends with", workflow_end_text(handled_.outcome.state));
    else
      add(Traced::Note, "waits for", *awaited);
  }

  void add(Traced kind, std::string peer, std::string text, std::uint64_t id = 0) {
    events.push_back({kind, name(entity_), std::move(peer), std::move(text), id});
  }

  std::vector<AgentEvent> events;

 private:
  static std::uint64_t id_of(const EntityId& sender, std::uint64_t sequence) {
    return base::text_hash(sender.key, base::text_hash(sender.type, sequence));
  }
  std::string name(const EntityId& entity) const { return text_of(schema_.shown(entity)); }
  std::string handler(const EntityId& entity, std::string_view method,
                      std::string_view arguments) const {
    return invocation_text(schema_.shown_method(entity.type, method), arguments);
  }

  const Schema& schema_;
  const Observation& handled_;
  const EntityId& entity_;
};

/// For a query, a repeated reply or a rejection.
std::vector<AgentEvent> trace_call(const cluster::KeyedStep& step) {
  const auto parsed = parse_call(step.request);
  const Call* call = std::get_if<Call>(&parsed);
  const auto reply = parse_reply(step.reply);
  if (!call || !reply || step.request.starts_with(kRequestMark)) return {};
  std::string text = invocation_text(call->method, call->arguments);
  if (!call->idempotency_key.empty()) text += " with the key " + call->idempotency_key;
  const std::string entity = text_of(call->entity);
  return {{Traced::Call, entity, step.caller, std::move(text), 0, {}, step.id},
          {Traced::Reply, entity, step.caller, reply_text(*reply), 0, {}, step.id}};
}

}  // namespace

std::vector<JsonPart> fields_in(std::string_view state) {
  return state.starts_with('{') ? json_parts(state) : std::vector<JsonPart>{{"state", state}};
}

std::string invocation_text(std::string_view name, std::string_view arguments) {
  // Schedules name their steps by this text, so it must be the same at each level.
  const std::string shown = without_unset_marks(arguments);
  if (is_hidden(name)) return hidden_invocation_text(name, shown);
  std::string text = std::string(name) + "(";
  for (const auto& [parameter, value] : json_parts(shown))
    text += fmt::format("{}{}{}{}", text.size() > name.size() + 1 ? ", " : "", parameter,
                        parameter.empty() ? "" : "=", value);
  return text + ")";
}

std::string step_text(const Schema& schema, const Event& event) {
  const std::string entity = text_of(schema.shown(event.entity));
  const std::string invocation = base::truncated(
      invocation_text(schema.shown_method(event.entity.type, event.method), event.arguments),
      kStepTextBytesMax);
  if (!is_hidden(event.method)) return entity + " " + invocation;
  return fmt::format("{}, when {}{},", entity, event.method == kTimeoutMethod ? "" : "it gets ",
                     invocation);
}

std::vector<AgentEvent> trace_handler(const Schema& schema, const Observation& handled,
                                      std::string_view before, const std::string& caller) {
  const Event& event = handled.message.event;
  const Outcome& outcome = handled.outcome;
  HandlerTrace trace(schema, handled);
  trace.add_cause(caller);
  if (!handled.idempotency_key.empty())
    trace.events.back().text += " with the key " + handled.idempotency_key;
  for (const LogLine& line : outcome.log) trace.add(Traced::Note, {}, line.text);
  if (outcome.end == Outcome::End::Returned && event.cause != Event::Cause::Query) {
    trace.add_run(before);
    trace.add_changes(before);
    trace.add_effects();
    trace.add_wait();
  }
  if (event.has_caller())
    trace.add(Traced::Reply, caller, reply_text(reply_after(outcome)));
  else if (outcome.end != Outcome::End::Returned)
    trace.add(Traced::Note, outcome.lacks_room() ? "lets it wait:" : "is parked:", outcome.text);
  return std::move(trace.events);
}

std::vector<AgentEvent> trace_outside_calls(const std::string& entity,
                                            std::span<const OutsideCall> calls, FakeStates fakes) {
  // A call takes no time, so its two messages are delivered without having been sent.
  const std::uint64_t id = base::text_hash("a call of a fake");
  std::vector<AgentEvent> events;
  for (const OutsideCall& call : calls) {
    events.push_back({Traced::Deliver, call.fake, entity, call.request, id});
    add_changed_fields(events, call.fake, std::exchange(fakes[call.fake], call.state), call.state);
    events.push_back({Traced::Deliver, entity, call.fake, call.reply, id});
  }
  return events;
}

std::vector<AgentEvent> trace_attempt(const Schema& schema, const TaskAttempt& attempt,
                                      std::span<const OutsideCall> calls, const FakeStates& fakes) {
  const std::string entity = text_of(schema.shown(attempt.entity));
  std::vector<AgentEvent> events = trace_outside_calls(entity, calls, fakes);
  const std::string task = invocation_text(schema.shown_task(attempt.name), attempt.arguments);
  events.insert(events.begin(), {Traced::Input, entity, "",
                                 fmt::format("attempt {} of task {}", attempt.number, task)});
  return events;
}

std::vector<AgentEvent> trace_step(const Schema& schema, const cluster::KeyedStep& step) {
  if (step.observations.empty()) return trace_call(step);
  std::vector<AgentEvent> events;
  std::map<EntityId, std::string> states;  // as of the step's latest handler
  for (const std::string_view text : step.observations) {
    const auto seen = cluster::decode<Observation>(text);
    const std::uint64_t id = step.id + 2 * events.size();
    if (seen && seen->kind == Observation::Kind::GaveUp)
      events.push_back({Traced::Input,
                        text_of(schema.shown(seen->message.from)),
                        {},
                        "has a task that gives up: " + seen->outcome.text,
                        0,
                        {},
                        id});
    if (!seen || seen->kind != Observation::Kind::Handled) continue;
    const Event& event = seen->message.event;
    const auto [state, is_new] = states.try_emplace(event.entity);
    if (is_new)
      state->second = read_record<StoredState>(step.table, prefix_of(Space::Entity, event.entity))
                          .value_or(StoredState{})
                          .json;
    for (AgentEvent& each : trace_handler(schema, *seen, state->second, step.caller))
      events.emplace_back(std::move(each)).step = id;
    if (seen->outcome.end == Outcome::End::Returned && !seen->outcome.keeps_state)
      state->second = seen->outcome.deletes ? "" : seen->outcome.state;
  }
  return events;
}

}  // namespace ovid::entities
