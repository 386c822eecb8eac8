#include "agents/entities/workflows/workflow_steps.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "agents/entities/requests.hpp"
#include "agents/entities/workflows/history_steps.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

/// Only the libraries know the retention of a type.
constexpr base::Duration kTerminatedRetention = std::chrono::hours(24);

void release_parked_events(ShardStep& step, const EntityId& entity) {
  const table::Table before = step.records().table();
  before.scan(prefix_of(Space::Parked, entity), {}, [&](table::Table::Entry entry) {
    auto parked = cluster::decode_stored<Parked>(entry.value);
    if (std::exchange(parked.code, 0) != 0) step.records().put(std::string(entry.key), parked);
    return true;
  });
  step.records().review_parked();
}

}  // namespace

void refuse_dropped_call(ShardStep& step, const Message& call) {
  const Send reply = reply_to_caller(call.event.reply_to.value(), refusal(kDropReason));
  step.apply(call, {.sends = {reply}, .keeps_state = true});
}

void terminate_workflow(ShardStep& step, const EntityId& workflow, const std::string& reason) {
  const std::string key = prefix_of(Space::Entity, workflow);
  StoredState state = step.records().get<StoredState>(key).value();
  const WorkflowRecord record = take_workflow_record(state.json).value();
  WorkflowHistory history = history_so_far(step.records(), workflow, record);
  history.run = record;
  history.trace = state.wait.value().trace;
  TaskResult end = refusal(reason);
  end.has_given_up = true;
  // The deletion removes its timer and its parked results, and detaches its tasks.
  Outcome deletion{
      .deletes = true,
      .log = {{base::Severity::Warning, "it has been terminated: " + base::on_one_line(reason)}}};
  if (record.parent) deletion.sends = {reply_to_caller(*record.parent, end)};
  step.apply({.event = {Event::Cause::Send, workflow}}, deletion);
  // The fields keep their version, because they may still need an upgrade.
  StoredState ended{state.version, refused_workflow_state(state.json, end.text)};
  ended.end = record_end(step.records(), workflow, WorkflowOutcome::Terminated, std::move(history));
  step.records().put(key, ended);
  if (state.wait.value().run != 0 ||
      std::ranges::none_of(record.journal, &JournalEntry::may_still_reply))
    release_key(step, workflow);
  step.output().notify(end_notice_of(workflow));
  release_parked_events(step, workflow);
}

void release_key(ShardStep& step, const EntityId& workflow) {
  step.records().set_timer(timer_key(workflow, kForgetMethod, "[]"), kTerminatedRetention);
}

void forget_workflow(ShardStep& step, const EntityId& workflow) {
  const auto state = step.records().state_of(workflow);
  const Schema::Type* const type = step.records().schema().stored_type(workflow.type);
  // New code may have made a plain entity of it, whose state is in use.
  if (!state || state->wait || (type && !type->is_workflow)) return;
  step.apply({.event = {Event::Cause::Send, workflow}}, {.deletes = true});
}

}  // namespace ovid::entities
