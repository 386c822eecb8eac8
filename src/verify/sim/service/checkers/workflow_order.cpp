#include "verify/sim/service/checkers/workflow_order.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "agents/entities/transaction.hpp"
#include "agents/entities/workflow_text.hpp"

namespace ovid::harness {

entities::OpenWait WorkflowOrder::wait_of(const entities::EntityId& workflow) {
  const auto& states = partition_of(workflow).states;
  const auto found = states.find(workflow);
  return entities::OpenWait(found == states.end() ? "" : found->second.json);
}

void WorkflowOrder::note_kept(const Step& step) {
  for (const std::string_view key : step.written) {
    const auto space = static_cast<entities::Space>(table::space_of(key));
    if (space != entities::Space::Parked && space != entities::Space::WaitingSignal) continue;
    const auto parked = entities::read_record<entities::Parked>(step.table, key).value();
    const entities::Event& event = parked.message.event;
    EntityPartition& partition = partition_of(event.entity);
    const auto note = [&](EntityPartition::Message& kept) {
      if (kept.message.sequence != parked.message.sequence) return;
      if (!kept.reached && !kept.was_parked)
        kept.reached = time_of(step.table, entities::partition_in(key), step.elapsed);
      kept.lacks_room = space == entities::Space::WaitingSignal;
      kept.is_refused = parked.is_refused.value();
    };
    if (const auto timer = partition.timers.find(event);
        timer != partition.timers.end() && event.method == entities::kTimeoutMethod)
      timer->second.is_parked = true;
    if (const auto result = partition.results.find(parked.message.sequence);
        result != partition.results.end() && event.cause == entities::Event::Cause::Result)
      note(result->second);
    if (const auto queue = queues_.find({parked.message.from, event.entity});
        queue != queues_.end() && event.cause == entities::Event::Cause::Send)
      std::ranges::for_each(queue->second, note);
  }
}

void WorkflowOrder::check_timeout(const entities::Observation& seen, const Step& step) {
  const entities::Event& event = seen.message.event;
  EntityPartition& partition = partition_of(event.entity);
  const auto timer = partition.timers.lower_bound(
      {entities::Event::Cause::Timer, event.entity, entities::kTimeoutMethod});
  if (timer == partition.timers.end() || timer->first.entity != event.entity ||
      timer->first.method != entities::kTimeoutMethod || seen.outcome.keeps_state)
    return;
  // A restore leaves the times of what is parked unknown.
  const base::Duration deadline = timer->second.deadline;
  if (deadline == base::Duration::min()) return;
  const entities::OpenWait wait = wait_of(event.entity);
  std::optional<base::Duration> reached =
      time_of(step.table, entities::partition_of(event.entity.key), step.elapsed);
  const auto check = [&](const EntityPartition::Message& other) {
    if (other.message.event == event && other.message.sequence == seen.message.sequence &&
        (event.cause == entities::Event::Cause::Result ||
         other.message.from == seen.message.from)) {
      if (other.reached || other.was_parked) reached = other.reached;
    } else if (event == timer->first && other.reached && *other.reached < deadline &&
               other.message.event.entity == event.entity &&
               wait.may_end_with(other.message.event)) {
      throw EntityViolation(
          fmt::format("a timeout has beaten {}, which has come before its deadline",
                      event_text(other.message.event)));
    }
  };
  for (const auto& [sequence, result] : partition.results) check(result);
  for (const auto& [pair, queue] : queues_) {
    if (pair.second != event.entity) continue;
    for (const EntityPartition::Message& each : queue) {
      if (each.is_refused && event == timer->first) break;
      check(each);
    }
  }
  if (reached > deadline && wait.may_end_with(event))
    throw EntityViolation(
        fmt::format("{} has beaten a timeout that had expired {:.3f} ms before it came",
                    event_text(event), base::in_ms(*reached - deadline)));
}

bool WorkflowOrder::may_pass(const entities::Schema& schema, const entities::Observation& seen,
                             const EntityPartition::Message& earlier, const Step& step) {
  const entities::Message& send = seen.message;
  // A signal that waits and is admitted within one step leaves no record.
  const auto admits = [&](const entities::Observation& each) {
    return each.message.from == send.from && each.message.sequence == earlier.message.sequence &&
           &each > &seen && entities::is_signal(schema, each.message.event);
  };
  if (!earlier.lacks_room && std::ranges::none_of(step.observations, admits)) return false;
  // A call that is refused for the signals that wait has had no effect.
  if (seen.outcome.obstacle == entities::Outcome::Obstacle::FullQueue) return true;
  if (!entities::is_signal(schema, send.event)) return true;
  const entities::OpenWait wait = wait_of(send.event.entity);
  return (wait.has_ended() && send.event.reply_to) ||
         (wait.may_end_with(send.event) && send.event.method != earlier.message.event.method);
}

}  // namespace ovid::harness
