#include "entities/workflow_steps.hpp"

#include <chrono>
#include <utility>

#include "core/agent/callers.hpp"
#include "core/base/shown.hpp"
#include "entities/requests.hpp"
#include "entities/workflow_record.hpp"

namespace ovid::entities {
namespace {

/// Only the libraries know the retention of a type.
constexpr base::Duration kTerminatedRetention = std::chrono::hours(24);

/// A call gets the same reply as a task with this end.
Send reply_to_caller(const ReplyAddress& caller, const TaskResult& end) {
  const Continuation reply{kReplyMethod, caller.context};
  return {caller.entity, kReplyMethod,
          event_after(caller.entity, {"", "", reply, reply}, end).value().arguments};
}

void release_parked_events(ShardStep& step, const EntityId& entity) {
  const table::Table before = step.records.table();
  before.scan(prefix_of(Space::Parked, entity), {}, [&](table::Table::Entry entry) {
    auto parked = cluster::decode_stored<Parked>(entry.value);
    if (std::exchange(parked.code, 0) != 0) step.records.put(std::string(entry.key), parked);
    return true;
  });
  step.review_parked();
}

}  // namespace

void refuse_dropped_call(ShardStep& step, const Message& call) {
  const Send reply = reply_to_caller(call.event.reply_to.value(), refusal(kDropReason));
  step.apply(call, {.sends = {reply}, .keeps_state = true}, ShardStep::Capacity::Waived);
}

void terminate_workflow(ShardStep& step, const EntityId& workflow, const std::string& reason) {
  const std::string key = prefix_of(Space::Entity, workflow);
  StoredState state = step.records.get<StoredState>(key).value();
  const std::optional<ReplyAddress> parent = take_workflow_record(state.json).value().parent;
  TaskResult end = refusal(reason);
  end.has_given_up = true;
  // The deletion removes its timer and its parked results, and detaches its tasks.
  Outcome deletion{
      .deletes = true,
      .log = {{base::Severity::Warning, "it has been terminated: " + base::on_one_line(reason)}}};
  if (parent) deletion.sends = {reply_to_caller(*parent, end)};
  step.apply({.event = {Event::Cause::Send, workflow}}, deletion, ShardStep::Capacity::Waived);
  // The fields keep their version, because they may still need an upgrade.
  step.records.put(key, StoredState{state.version, refused_workflow_state(state.json, end.text)});
  step.set_timer(timer_key(workflow, kForgetMethod, "[]"), kTerminatedRetention);
  step.effects.reply(agent::kListeners, {base::Bytes::of(end_notice_of(workflow))});
  release_parked_events(step, workflow);
}

}  // namespace ovid::entities
