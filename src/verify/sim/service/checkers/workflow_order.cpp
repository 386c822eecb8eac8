#include "verify/sim/service/checkers/workflow_order.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include <fmt/format.h>

#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::service_sim {
namespace {

using Cause = entities::Event::Cause;

/// An event that was turned away keeps its place for at least this long.
constexpr base::Duration kTurnedAwayGrace = std::chrono::seconds(60);
/// A timer may wait until Unix time is this far past its date, because libraries round both.
constexpr base::Duration kDateRoundingMax = std::chrono::microseconds(2);

base::Duration time_at(const entities::EntityId& entity, const EntityModel::Step& step) {
  return time_of(step.table, entities::partition_of(entity.key), step.elapsed);
}

/// Returns whether the signal waits for room, or did when the step began.
bool has_lacked_room(const EntityPartition::Message& signal, const EntityModel::Step& step) {
  return signal.lacks_room || std::ranges::any_of(step.erased, [&](std::string_view key) {
           if (static_cast<entities::Space>(table::space_of(key)) != entities::Space::WaitingSignal)
             return false;
           const auto waiting = entities::read_record<entities::Parked>(step.before, key);
           return waiting && waiting->message.from == signal.message.from &&
                  waiting->message.sequence == signal.message.sequence;
         });
}

}  // namespace

entities::OpenWait WorkflowOrder::wait_of(const entities::EntityId& workflow) {
  const auto& states = partition_of(workflow).states;
  const auto found = states.find(workflow);
  return entities::OpenWait(found == states.end() ? "" : found->second.json);
}

EntityPartition::Message* WorkflowOrder::find_message(const entities::Message& message) {
  const entities::Event& event = message.event;
  auto& results = partition_of(event.entity).results;
  if (event.cause == Cause::Result && results.contains(message.sequence))
    return &results.at(message.sequence);
  const auto queue = queues_.find({message.from, event.entity});
  if (event.cause != Cause::Send || queue == queues_.end()) return nullptr;
  const auto found = std::ranges::find(queue->second, message.sequence,
                                       [](const auto& each) { return each.message.sequence; });
  return found == queue->second.end() ? nullptr : &*found;
}

EntityPartition::Timer* WorkflowOrder::find_timeout(const entities::EntityId& workflow) {
  auto& timers = partition_of(workflow).timers;
  const auto timer = timers.lower_bound({Cause::Timer, workflow, entities::kTimeoutMethod});
  return timer != timers.end() && timer->first.entity == workflow &&
                 timer->first.method == entities::kTimeoutMethod
             ? &timer->second
             : nullptr;
}

void WorkflowOrder::note_wait_for_date(const entities::EntityId& workflow, const Step& step) {
  EntityPartition::Timer* const timeout = find_timeout(workflow);
  const auto record =
      step.before.first(prefix_of(entities::Space::Timer, workflow) + entities::kTimeoutMethod);
  if (!timeout || !record || !step.unix_time) return;
  const auto stored = cluster::decode_stored<entities::StoredTimer>(record->value);
  if (*step.unix_time < stored.unix_time + kDateRoundingMax)
    timeout->held_until = std::max(
        timeout->held_until, std::min(time_at(workflow, step), stored.deadline + kDateWaitMax));
}

void WorkflowOrder::note_kept(const Step& step) {
  for (const std::string_view key : step.written) {
    const auto space = static_cast<entities::Space>(table::space_of(key));
    if (space != entities::Space::Parked && space != entities::Space::WaitingSignal) continue;
    const auto parked = entities::read_record<entities::Parked>(step.table, key).value();
    const entities::Event& event = parked.message.event;
    auto& timers = partition_of(event.entity).timers;
    if (event.method == entities::kTimeoutMethod && timers.contains(event))
      timers.at(event).is_parked = true;
    EntityPartition::Message* const kept = find_message(parked.message);
    if (!kept) continue;
    note_wait_for_date(event.entity, step);
    if (!kept->reached && !kept->was_parked) kept->reached = time_at(event.entity, step);
    kept->waits_since = time_at(event.entity, step);
    kept->lacks_room = space == entities::Space::WaitingSignal;
    kept->is_refused = parked.is_refused.value();
  }
}

void WorkflowOrder::note_offers(const Step& step) {
  if (step.level < agent::kEventOrderLevel) return;
  for (const auto& [message, is_turned_away] : step.offers) {
    const entities::Event& event = message.event;
    const auto state = entities::read_record<entities::StoredState>(
        step.table, prefix_of(entities::Space::Entity, event.entity));
    if (!state || !state->wait) continue;
    EntityPartition& partition = partition_of(event.entity);
    const base::Duration now = time_at(event.entity, step);
    const EntityPartition::Timer* const timeout = find_timeout(event.entity);
    const bool counts =
        is_turned_away && (!timeout || (!timeout->is_parked &&
                                        now < std::max(timeout->deadline, timeout->held_until)));
    if (event.has_caller() && counts) partition.turned_away_calls[event.entity][event.method] = now;
    if (event.has_caller() && !is_turned_away)
      partition.turned_away_calls[event.entity].erase(event.method);
    EntityPartition::Message* const known = find_message(message);
    // This may be a duplicate of a send that the shard has kept below level 7.
    if (known && !known->offered) known->offered = known->reached;
    EntityPartition::Work* work = known;
    if (event.cause == Cause::Result && partition.tasks.contains(message.sequence))
      work = &partition.tasks.at(message.sequence);
    note_wait_for_date(event.entity, step);
    if (work && !work->offered) work->offered = now;
    if (work && counts) work->turned_away = now;
  }
}

bool WorkflowOrder::note_held_timeouts(const Step& step) {
  bool has_any = false;
  for (const std::string_view key : step.written) {
    if (static_cast<entities::Space>(table::space_of(key)) != entities::Space::Timer) continue;
    const entities::EntityId workflow = entities::entity_in(key);
    EntityPartition::Timer* const timeout = find_timeout(workflow);
    const auto stored = timeout_of(step.table, workflow);
    if (!timeout || !stored || *stored <= timeout->deadline ||
        !(has_expected_event(step.before, workflow) || has_expected_event(step.table, workflow)))
      continue;
    timeout->held_until = *stored;
    has_any = true;
  }
  return has_any;
}

void WorkflowOrder::forget_turned_away(const entities::EntityId& workflow) {
  partition_of(workflow).turned_away_calls.erase(workflow);
  for (auto& [pair, queue] : queues_)
    if (pair.second == workflow)
      for (EntityPartition::Message& each : queue) each.turned_away.reset();
}

std::vector<WorkflowOrder::Rival> WorkflowOrder::rivals_of(const entities::Message& message,
                                                           const entities::OpenWait& wait,
                                                           const Step& step) {
  const entities::EntityId& workflow = message.event.entity;
  const auto state = entities::read_record<entities::StoredState>(
      step.before, prefix_of(entities::Space::Entity, workflow));
  if (!state || !state->wait) return {};
  const auto is_for_earlier_run = [&](const entities::Message& send) {
    if (send.event.method == entities::kCancelMethod) return send.run != state->wait->parent_run;
    return send.event.method == entities::kReplyMethod &&
           (restarted_.contains(workflow) || send.run != state->wait->run);
  };
  std::vector<Rival> rivals;
  const auto add = [&](const EntityPartition::Message& each) {
    const entities::Message& other = each.message;
    if (other.event.cause == Cause::Send && is_for_earlier_run(other)) return;
    // What is still in the lane of a send has come after it.
    const bool shares_lane =
        message.event.cause == Cause::Send &&
        entities::partition_of(message.from.key) == entities::partition_of(other.from.key);
    if (each.reached)
      rivals.push_back({other.event, *each.reached, true, has_lacked_room(each, step)});
    else if (each.turned_away && !each.was_parked && !shares_lane)
      rivals.push_back({other.event, *each.turned_away});
  };
  EntityPartition& partition = partition_of(workflow);
  for (const auto& [sequence, result] : partition.results) add(result);
  for (const auto& [pair, queue] : queues_)
    if (pair.second == workflow)
      std::for_each(queue.begin(),
                    std::ranges::find_if(queue, &EntityPartition::Message::is_refused), add);
  for (const auto& [sequence, task] : partition.tasks)
    if (task.turned_away && task.open.task.then && !task.progress.is_orphan)
      rivals.push_back({event_after(task.open.entity, task.open.task, {.text = "null"}).value(),
                        *task.turned_away});
  for (const auto& [method, since] : partition.turned_away_calls[workflow])
    rivals.push_back({{Cause::Call, workflow, method, "[]"}, since});
  const base::Duration now = time_at(workflow, step);
  std::erase_if(rivals, [&](const Rival& each) {
    return each.event.entity != workflow || !wait.may_end_with(each.event) ||
           (!each.is_kept && now >= each.since + kTurnedAwayGrace);
  });
  return rivals;
}

void WorkflowOrder::check(const entities::Observation& seen, const Step& step) {
  const entities::Event& event = seen.message.event;
  if (seen.outcome.keeps_state || event.cause == Cause::Query) return;
  const entities::OpenWait wait = wait_of(event.entity);
  if (wait.may_end_with(event)) {
    note_wait_for_date(event.entity, step);
    check_overtaking(seen, wait, step);
    // The timeout of such a `first` only makes it take the member that is ready.
    if (!wait.has_ready_member()) check_lateness(seen.message, step);
  }
  const EntityPartition::Timer* const timeout = find_timeout(event.entity);
  if (timeout && event.method == entities::kTimeoutMethod)
    for (const Rival& rival : rivals_of(seen.message, wait, step))
      if (!rival.is_kept || rival.since < timeout->deadline)
        throw EntityViolation(fmt::format("a timeout has beaten {}, which {} before its deadline",
                                          event_text(rival.event),
                                          rival.is_kept ? "has come" : "was turned away"));
  if (seen.outcome.deletes || seen.outcome.awaited == "") forget_turned_away(event.entity);
  if (seen.outcome.sends_before_restart) restarted_.insert(event.entity);
  if (seen.outcome.awaited) with_new_wait_.insert(event.entity);
}

void WorkflowOrder::check_overtaking(const entities::Observation& seen,
                                     const entities::OpenWait& wait, const Step& step) {
  const entities::Event& event = seen.message.event;
  const EntityPartition::Message* const own = find_message(seen.message);
  // A restore leaves the times of what is parked unknown.
  if (own && own->was_parked) return;
  base::Duration came = time_at(event.entity, step);
  if (own) came = own->offered.value_or(own->reached.value_or(came));
  const auto place = [&](const entities::Event& each) {
    return std::ranges::find(wait.members(), member_of(each));
  };
  const bool was_ready = (own && own->reached) || with_new_wait_.contains(event.entity);
  for (const Rival& rival : rivals_of(seen.message, wait, step)) {
    // A signal that waits for room is ready. A `first` may record another member without ending,
    // and the leftmost wins among those that were ready when it began.
    if (rival.lacks_room &&
        (!seen.outcome.awaited || (was_ready && place(event) < place(rival.event))))
      continue;
    // A client's cancellation follows only one of them, or else a flood would shut it out.
    if (rival.lacks_room && was_ready && event.has_caller() &&
        entities::is_cancellation(event.method))
      continue;
    if (rival.since < came && !rival.event.has_caller())
      throw EntityViolation(fmt::format("{} has overtaken {}, which {} and could end the same wait",
                                        event_text(event), event_text(rival.event),
                                        rival.lacks_room ? "waits for room"
                                        : rival.is_kept  ? "is parked"
                                                         : "was turned away"));
  }
}

void WorkflowOrder::check_lateness(const entities::Message& message, const Step& step) {
  const entities::Event& event = message.event;
  const EntityPartition::Timer* const timeout = find_timeout(event.entity);
  const EntityPartition::Message* const own = find_message(message);
  if (!timeout || timeout->deadline == base::Duration::min() || (own && own->was_parked) ||
      has_expected_event(step.before, event.entity))
    return;
  const base::Duration came =
      own && own->reached ? own->offered.value_or(*own->reached) : time_at(event.entity, step);
  if (const base::Duration deadline = std::max(timeout->deadline, timeout->held_until);
      came > deadline)
    throw EntityViolation(
        fmt::format("{} has beaten a timeout that had expired {:.3f} ms before it came",
                    event_text(event), base::in_ms(came - deadline)));
}

bool WorkflowOrder::may_pass(const entities::Schema& schema, const entities::Observation& seen,
                             const EntityPartition::Message& earlier, const Step& step) {
  const entities::Message& send = seen.message;
  // A signal that waits and is admitted within one step leaves no record.
  const auto admits = [&](const entities::Observation& each) {
    return each.message.from == send.from && each.message.sequence == earlier.message.sequence &&
           &each > &seen && entities::is_signal(schema, each.message.event);
  };
  if (!has_lacked_room(earlier, step) && std::ranges::none_of(step.observations, admits))
    return false;
  // A call that is refused for the signals that wait has had no effect.
  if (seen.outcome.obstacle == entities::Outcome::Obstacle::FullQueue) return true;
  if (!entities::is_signal(schema, send.event)) return true;
  const entities::OpenWait wait = wait_of(send.event.entity);
  return (wait.has_ended() && send.event.reply_to) ||
         (wait.may_end_with(send.event) && send.event.method != earlier.message.event.method);
}

}  // namespace ovid::service_sim
