#include "agents/entities/workflows/workflow_text.hpp"

#include <vector>

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"

namespace ovid::entities {
namespace {

/// Returns an empty text if the object has no such member.
std::string_view member_text(std::string_view object, std::string_view name) {
  return json_member(json_parts(object), name);
}

/// Recorded schedules have this text, and Execution::find_move() takes ": " for the label's end.
std::string reply_words(std::string_view outcome, const std::string& label) {
  if (const std::string_view result = member_text(outcome, "result"); !result.empty())
    return fmt::format("the result of {}: {}", label, result);
  if (const std::string_view reason = member_text(outcome, "gave_up"); !reason.empty())
    return fmt::format("no result of {}: {}", label, reason);
  return fmt::format("the refusal of {}: {}", label, member_text(outcome, "refusal"));
}

/// The label is the name of a signal, or else the kind of the journal's entry.
std::string timeout_words(const std::string& label) {
  if (label == "sleep") return "the sleep ends";
  return fmt::format("the wait for {} times out",
                     label == "first" ? "a signal, a task or a call" : label);
}

}  // namespace

bool is_signal(const Schema& schema, const Event& event) {
  const Schema::Method* const method = schema.stored_method(event.entity.type, event.method);
  return method && schema.stored_type(event.entity.type)->is_workflow && !method->starts_workflow &&
         method->access != Schema::Access::Query && !is_hidden(event.method) &&
         !is_cancellation(event.method);
}

bool may_end_a_wait(const Schema& schema, const Event& event) {
  const Schema::Type* const type = schema.stored_type(event.entity.type);
  return type && type->is_workflow && event.cause != Event::Cause::Timer &&
         (event.method == kReplyMethod || is_cancellation(event.method) ||
          is_signal(schema, event));
}

std::string hidden_invocation_text(std::string_view method, std::string_view arguments) {
  const std::vector<JsonPart> parts = json_parts(arguments);
  const auto text_at = [&](std::size_t index) { return json_string(parts[index].value); };
  if (method == kReplyMethod)
    return parts.size() < 3 ? "the outcome of a task or a call"
                            : reply_words(parts[0].value, text_at(2));
  if (method == kTimeoutMethod)
    return parts.size() < 2 ? "a wait times out" : timeout_words(text_at(1));
  if (method == kCancelMethod)
    return parts.size() < 2 ? "a cancellation by the parent"
                            : "a cancellation by " + text_of(EntityId{text_at(0), text_at(1)});
  if (method == kExpectMethod) {
    const std::string member = parts.empty() ? "" : text_at(0);
    return "timeouts wait for a retry of " +
           (member.starts_with('@') ? member.substr(1) : "a result");
  }
  if (method == kAdmitMethod) return "the admission of waiting signals";
  return method == kForgetMethod ? "the end of the retention" : std::string(method);
}

std::string failure_text(const Schema& schema, const Event& event, const Outcome& outcome) {
  if (outcome.end != Outcome::End::Refused) return outcome.text;
  const Schema::Method* const method = schema.stored_method(event.entity.type, event.method);
  const bool is_kept =
      method && method->starts_workflow && !schema.stored_type(event.entity.type)->retention;
  return fmt::format(
      "refused: {}{}", outcome.text,
      is_kept ? "; tests forget a finished workflow only if its class sets `retention`" : "");
}

std::string workflow_end_text(std::string_view state) {
  const std::string_view end = member_text(member_text(state, kWorkflowField), "end");
  if (end.empty()) return {};
  if (const std::string_view result = member_text(end, "result"); !result.empty())
    return fmt::format("the result {}", result);
  return fmt::format("the refusal {}", member_text(end, "refusal"));
}

std::string_view workflow_refusal(std::string_view state) {
  return member_text(member_text(member_text(state, kWorkflowField), "end"), "refusal");
}

std::string_view workflow_arguments(std::string_view state) {
  return member_text(member_text(state, kWorkflowField), "arguments");
}

std::string without_record(std::string_view state) {
  if (member_text(state, kWorkflowField).empty()) return std::string(state);
  std::string fields;
  for (const auto& [name, value] : json_parts(state))
    if (name != kWorkflowField)
      fields += fmt::format(R"({}"{}":{})", fields.empty() ? "" : ",", name, value);
  return "{" + fields + "}";
}

bool is_open_workflow(std::string_view state) {
  return !workflow_arguments(state).empty();
}

}  // namespace ovid::entities
