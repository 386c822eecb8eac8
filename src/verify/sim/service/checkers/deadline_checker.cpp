#include "verify/sim/service/checkers/deadline_checker.hpp"

#include <string>
#include <utility>

#include "agents/entities/transaction.hpp"

namespace ovid::service_sim {

void follow_provisional_deadlines(const EntityModel::Step& step, entities::Partition partition,
                                  EntityPartition& model) {
  const base::Duration now = time_of(step.table, partition, step.elapsed);
  const auto require_stamp = [&](bool counts_from_now, const std::string& what) {
    if (!counts_from_now || !step.has_fresh_time)
      throw EntityViolation(what + " counts from a stale timestamp, and so may end early");
  };
  for (auto& [sequence, task] : model.tasks) {
    const entities::EntityId& entity = task.open.entity;
    const bool is_marked = provisional_in(step.table, entity).has_task(sequence);
    if (!std::exchange(task.is_provisional, is_marked) || is_marked) continue;
    const auto stored =
        entities::read_record<entities::TaskProgress>(step.table, task_key(entity, sequence));
    require_stamp(stored && stored->since == now, task.text());
    task.progress.since = now;
  }
  for (auto& [event, timer] : model.timers) {
    if (!timer.provisional_delay || (event.method == entities::kForgetMethod &&
                                     provisional_in(step.table, event.entity).retention))
      continue;
    timer.deadline = now + *std::exchange(timer.provisional_delay, std::nullopt);
    const auto stored = entities::read_record<entities::StoredTimer>(
        step.table, timer_key(event.entity, event.method, event.arguments));
    require_stamp(stored && stored->deadline >= timer.deadline, "the timer " + event_text(event));
  }
}

void check_timeout_races(const EntityModel::Step& step) {
  if (step.asked_time && !step.has_fresh_time && !step.is_paused)
    throw EntityViolation("a step has asked for a stale time, so its group loses time");
  // An operator's retry runs an event whose place in the order is already decided.
  if (step.has_fresh_time ||
      (step.request && std::holds_alternative<entities::Visit>(*step.request)))
    return;
  for (const entities::Observation& seen : step.observations) {
    using Cause = entities::Event::Cause;
    const entities::Event& event = seen.message.event;
    const bool may_race = event.cause == Cause::Call || event.cause == Cause::Send ||
                          event.method == entities::kReplyMethod;
    if (seen.kind == entities::Observation::Kind::Handled && may_race &&
        timeout_of(step.before, event.entity))
      throw EntityViolation(event_text(event) +
                            " has run with a stale timestamp, although a timeout was pending");
  }
}

}  // namespace ovid::service_sim
