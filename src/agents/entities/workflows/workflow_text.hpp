#pragma once

// Words the hidden handlers and the record of a workflow (docs/internals/workflows.md) for people.
// Each function accepts any bytes.

#include <string>
#include <string_view>

#include "agents/entities/application.hpp"

namespace ovid::entities {

inline constexpr const char* kTimeoutMethod = "#timeout";
inline constexpr const char* kCancelMethod = "#cancel";
/// The host itself handles this timer (waiting_signals.hpp).
inline constexpr const char* kAdmitMethod = "#admit";
/// The host handles this one too. It stands for an event that was turned away
/// (expected_events.hpp).
inline constexpr const char* kExpectMethod = "#expect";
/// The state of a workflow has its record in this member.
inline constexpr std::string_view kWorkflowField = "#workflow";

inline bool is_hidden(std::string_view method) {
  return method.starts_with(kHiddenMark);
}

inline bool is_cancellation(std::string_view method) {
  return method == kCancelMethod || method == "cancel";
}
/// Returns whether the event is for a signal method of a workflow.
bool is_signal(const Schema& schema, const Event& event);
/// Returns whether the event is a signal, a cancellation or a reply for a workflow.
bool may_end_a_wait(const Schema& schema, const Event& event);

/// Words an invocation of a hidden handler, as in `the result of Seats/LH1/reserve: null`,
/// `the wait for approve times out` or `a cancellation by Trip/a`. Without the arguments, it names
/// only the kind of event.
std::string hidden_invocation_text(std::string_view method, std::string_view arguments = {});

/// Says in a test why a handler has not returned.
std::string failure_text(const Schema& schema, const Event& event, const Outcome& outcome);

/// Returns how the workflow with this state has ended, as in `the result "r-1"` or
/// `the refusal "sold out"`; empty if it has not.
std::string workflow_end_text(std::string_view state);
/// Returns the reason, as JSON, if it has ended with a refusal. The result borrows from the state.
std::string_view workflow_refusal(std::string_view state);
/// Returns the arguments of an open workflow as a JSON array, which borrows from the state.
std::string_view workflow_arguments(std::string_view state);

/// Returns a state without the record of a workflow, which leaves the author's fields.
std::string without_record(std::string_view state);

/// Returns whether this is the state of a workflow that has started and not ended.
bool is_open_workflow(std::string_view state);

}  // namespace ovid::entities
