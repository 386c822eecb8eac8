#include "agents/entities/workflows/history.hpp"

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::entities {
namespace {

/// Returns the outcome of the open sleep, receive or first that this event has ended.
std::string inferred_wait_outcome(const JournalEntry& wait, const Event& event) {
  if (event.method == kTimeoutMethod)
    return wait.kind == "sleep" ? R"({"result":null})" : R"({"timed_out":true})";
  std::string result = member_of(event);
  if (wait.kind == "first") {
    if (result.starts_with('@')) result = '"' + result + '"';
  } else if (is_cancellation(event.method)) {
    return R"({"cancelled":true})";
  } else {
    const std::vector<JsonPart> given = json_parts(event.arguments);
    result = given.empty() ? "null" : given.size() == 1 ? given[0].value : event.arguments;
  }
  return fmt::format(R"({{"result":{}}})", result);
}

void record_last_event(WorkflowRecord& record, const Event& event, const Outcome& outcome) {
  std::vector<JournalEntry>& journal = record.journal;
  const auto end_handle = [&](std::optional<std::size_t> position, std::string_view end) {
    if (position && *position < journal.size() && journal[*position].is_open_handle())
      journal[*position].outcome = end;
  };
  if (const auto position = event.method == kReplyMethod ? replied_position(event) : std::nullopt)
    end_handle(position, json_parts(event.arguments).front().value);
  if (!journal.empty() && journal.back().is_wait() && journal.back().outcome.empty())
    journal.back().outcome = inferred_wait_outcome(journal.back(), event);
  for (const TaskCancellation& each : outcome.cancellations)
    end_handle(each.position, R"({"gave_up":"it was cancelled"})");
}

}  // namespace

void WorkflowHistory::abridge(std::size_t bytes_max) {
  constexpr std::array<std::size_t, 4> kValueBytesMax{65536, 4096, 256, 32};
  const auto size = [this] { return cluster::encode(*this).size(); };
  for (const std::size_t limit : kValueBytesMax) {
    if (size() <= bytes_max) return;
    is_abridged = true;
    run.abridge(limit);
    for (StepHistory& step : steps) step.error = base::truncated(step.error, limit);
  }
  if (size() <= bytes_max) return;
  for (JournalEntry& entry : run.journal)
    entry.receiver.key = base::truncated(entry.receiver.key, kValueBytesMax.back());
}

WorkflowOutcome workflow_outcome_in(std::string_view state) {
  const auto end = json_parts(state, {kWorkflowField, "end"});
  if (!json_member(end, "result").empty()) return WorkflowOutcome::Returned;
  if (json_member(end, "cancelled") == "true") return WorkflowOutcome::Cancelled;
  return json_member(end, "timed_out") == "true" ? WorkflowOutcome::TimedOut
                                                 : WorkflowOutcome::Refused;
}

WorkflowRecord infer_final_record(std::string state, const Event& event, const Outcome& outcome) {
  WorkflowRecord record = take_workflow_record(state).value_or(WorkflowRecord{});
  if (record.arguments.empty()) {
    record.arguments = event.arguments;
    record.parent = event.reply_to;
  }
  record.is_cancelled |= is_cancellation(event.method);
  record_last_event(record, event, outcome);
  if (outcome.sends_before_restart) {
    record.arguments.clear();
    record.journal.clear();
  }
  for (std::size_t i = outcome.sends_before_restart.value_or(0); i < outcome.sends.size(); ++i)
    if (const Send& send = outcome.sends[i]; !is_hidden(send.method))
      record.journal.push_back({send.context.empty() ? "send" : "call", send.to, send.method});
  return record;
}

}  // namespace ovid::entities
