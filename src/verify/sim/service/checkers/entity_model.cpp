#include "verify/sim/service/checkers/entity_model.hpp"

#include <algorithm>
#include <chrono>
#include <set>

#include <fmt/format.h>

#include "agents/entities/check/task_ends.hpp"
#include "agents/entities/host/open_tasks.hpp"
#include "agents/entities/json/parts.hpp"
#include "agents/entities/transaction.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "verify/sim/service/checkers/deadline_checker.hpp"
#include "verify/sim/service/checkers/workflow_order.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"

namespace ovid::service_sim {
namespace {

using entities::Observation;
using entities::Partition;
using entities::Space;
using Cause = entities::Event::Cause;

/// Faults may stop a group's time, so a timer may need its whole delay after they have ended.
constexpr base::Duration kAwaitedDelayMax = std::chrono::seconds(10);
/// A timer or a task may recur forever, so a run outlasts its plan only for so many in a row, and
/// for none that is due later than this.
constexpr std::uint32_t kOvertimeLinksMax = 64;
constexpr base::Duration kOvertimeMax = std::chrono::seconds(120);

template <typename... Arguments>
[[noreturn]] void violate(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
  throw EntityModel::Violation(fmt::format(text, std::forward<Arguments>(arguments)...));
}

bool has_returned(const Observation& seen) {
  return seen.outcome.end == entities::Outcome::End::Returned;
}

bool has_partition(const cluster::SlotSet& slots, Partition partition) {
  const std::uint16_t slot = entities::slot_of(partition);
  return cluster::covers(slots, {slot, static_cast<std::uint16_t>(slot + 1)});
}

std::uint64_t digest_of(const std::set<std::string>& facts, const TableModel& entries) {
  std::uint64_t digest = entries.digest();
  for (const std::string& fact : facts) digest = base::text_hash(fact, digest);
  return digest;
}

std::string send_text(const entities::Message& send) {
  return fmt::format("the send {} from {}", event_text(send.event), text_of(send.from));
}

/// Calls visit(partition, table, time) with the image of each partition.
template <typename Visit>
void for_each_partition(const EntityModel::Images& images, const Visit& visit) {
  for (const cluster::Image& image : images) {
    const table::Table table(image.values);
    for (std::size_t each = 0; each < entities::kPartitions; ++each)
      if (const auto partition = static_cast<Partition>(each);
          has_partition(image.slots, partition))
        visit(partition, table, image.time);
  }
}

/// Returns the sends of the images that have yet to take effect, those of each pair in order.
std::vector<EntityPartition::Message> sends_in(const EntityModel::Images& images) {
  std::map<std::pair<Partition, Partition>, std::uint64_t> sent;
  std::map<std::pair<Partition, Partition>, std::uint64_t> reached;
  std::vector<EntityPartition::Message> sends;
  for_each_partition(images, [&](Partition own, const table::Table& table, agent::StepTime) {
    for (const auto& [to, last] : read_lanes(table, own, Space::Sent)) sent[{own, to}] = last;
    for (const auto& [from, last] : read_lanes(table, own, Space::Received))
      reached[{from, own}] = last;
    for (entities::Message& each : read_sends(table, own, Space::Parked))
      sends.push_back({{}, std::move(each), true});
    for (entities::Message& each : read_sends(table, own, Space::WaitingSignal))
      sends.push_back({{}, std::move(each), true, {}, {}, true});
  });
  for_each_partition(images, [&](Partition own, const table::Table& table, agent::StepTime) {
    // These are by receiver and number, and a tombstone has no send.
    std::map<std::pair<Partition, std::uint64_t>, std::optional<entities::Message>> kept;
    for (const entities::Tombstone& each : read_tombstones(table, own))
      kept[{each.to, each.number}];
    for (const entities::Message& each : read_sends(table, own, Space::Outbox))
      kept[{entities::partition_of(each.event.entity.key), each.number}] = each;
    for (const auto& [place, send] : kept) {
      std::uint64_t& last = reached[{own, place.first}];
      if (place.second != last + 1) continue;
      ++last;
      if (send) sends.push_back({{}, *send});
    }
  });
  for (const auto& [lane, last] : reached) sent[lane];
  for (const auto& [lane, last] : sent)
    if (reached[lane] != last)
      violate("a backup would {} a send from partition {} to {}",
              reached[lane] < last ? "lose" : "repeat", lane.first, lane.second);
  std::ranges::stable_sort(sends, {}, [](const auto& each) { return each.message.sequence; });
  return sends;
}

}  // namespace

std::uint64_t digest_of_input(const entities::Event& event, const entities::StoredState* state,
                              std::uint64_t sample) {
  return base::text_hash(cluster::encode(event),
                         state ? base::text_hash(state->json, sample + state->version) : 0);
}

std::uint32_t EntityModel::Step::version_of(const Observation& seen) const {
  if (!is_by_operator(seen)) return version;
  const std::string key = prefix_of(Space::Entity, seen.message.event.entity);
  return entities::read_record<entities::StoredState>(before, key).value().version;
}

void EntityModel::follow(const Step& step) {
  std::set<Partition> touched;
  std::size_t outgoing = 0;
  WorkflowOrder order(partitions_, queues_);
  forwarded_.clear();
  version_ = step.version;
  check_timeout_races(step);
  constexpr auto kNoEnd = Observation::Kind::Handled;
  Observation::Kind due_end = follow_request(step).value_or(kNoEnd);
  order.note_kept(step);  // A signal may pass one that has begun to wait in the same step.
  for (const Observation& seen : step.observations) {
    if ((seen.kind == Observation::Kind::Ended || seen.kind == Observation::Kind::GaveUp) &&
        std::exchange(due_end, kNoEnd) != seen.kind)
      violate("a task of {} has {}", text_of(seen.message.from),
              seen.kind == Observation::Kind::GaveUp
                  ? "given up twice, or although it has reached no limit"
                  : "ended twice, after its cancellation, or although no attempt has returned");
    if (seen.kind != Observation::Kind::Handled) {
      touched.insert(entities::partition_of(seen.message.from.key));
      if (seen.kind == Observation::Kind::Dropped)
        drop(seen.message, step);
      else
        end_task(seen, step);
      continue;
    }
    const entities::Event& event = seen.message.event;
    touched.insert(entities::partition_of(event.entity.key));
    base::Duration& time = partition_of(event.entity).time;
    if (seen.now && *seen.now < std::exchange(time, *seen.now))
      violate("the time went backwards, or lacks the age of a backup, for {}", event_text(event));
    if (has_returned(seen)) order.check(seen, step);
    Work cause = is_by_operator(seen) ? Work{step.now} : take_cause(seen, step);
    check_input(seen, step);
    if (!has_returned(seen) || event.cause == Cause::Query) continue;
    if (cause.is_awaited) progressed_ = step.now;
    if (event.cause != Cause::Send)
      cause.origin = ++last_origin_;
    else if (!seen.outcome.sends.empty())
      forwarded_.push_back(cause.origin);
    cause.is_awaited |= step.now < end_;
    cancel_tasks(seen, step);
    add_outgoing(seen, step, cause);
    apply(seen, step, cause);
    outgoing += seen.outcome.sends.size() + seen.outcome.tasks.size();
  }
  order.note_kept(step);
  order.note_offers(step);
  // A timeout may wait for over a minute for a client that never repeats its call.
  if (order.note_held_timeouts(step) && step.now < end_ + kOvertimeMax) progressed_ = step.now;
  // A timeout that has come first may have cancelled the task.
  if (const auto* finish = step.request ? std::get_if<entities::Finish>(&*step.request) : nullptr;
      due_end != kNoEnd && finish &&
      partitions_[finish->partition].tasks.contains(finish->sequence))
    violate("a task goes on, although it has {}",
            due_end == Observation::Kind::GaveUp ? "reached its limit" : "returned");
  check_records(step, std::move(touched), outgoing);
}

void EntityModel::check_records(const Step& step, std::set<Partition> touched,
                                std::size_t outgoing) {
  const auto is_outgoing = [](std::string_view key) {
    return static_cast<Space>(table::space_of(key)) == Space::Outbox;
  };
  if (std::cmp_greater(std::ranges::count_if(step.written, is_outgoing), outgoing))
    violate("a step has stored a send or a task that no handler has made");
  for (const std::string_view key : step.erased) forget_reply(key, step);
  for (const auto* keys : {&step.written, &step.erased})
    for (const std::string_view key : *keys) touched.insert(entities::partition_in(key));
  for (const std::string_view key : step.written)
    if (static_cast<Space>(table::space_of(key)) == Space::Entry)
      partitions_[entities::partition_in(key)].entries.note_written(key);
  for (const Partition partition : touched) {
    history_[partition].emplace_back(step.now, compare(step.table, partition));
    follow_provisional_deadlines(step, partition, partitions_[partition]);
  }
}

void EntityModel::check_input(const Observation& seen, const Step& step) {
  // The host itself refuses some signals, and ignores the replies to other runs.
  if (!step.inputs || is_by_operator(seen) || !seen.outcome.is_answer() ||
      seen.outcome.obstacle != entities::Outcome::Obstacle::None ||
      (seen.outcome.keeps_state && seen.outcome.sends.empty()))
    return;
  const entities::Event& event = seen.message.event;
  if (event.method == entities::kForgetMethod) return;  // The host may do that without a handler.
  const EntityPartition& partition = partition_of(event.entity);
  const auto found = partition.states.find(event.entity);
  const auto* const state = found == partition.states.end() ? nullptr : &found->second;
  const std::uint64_t input = digest_of_input(event, state, partition.entries.sample(event.entity));
  if (!step.inputs->contains(input))
    violate("{} was shown a stale or wrong state or table", event_text(event));
  if (step.level < agent::kEventOrderLevel || !has_returned(seen) || event.cause == Cause::Query ||
      !step.before.first(prefix_of(Space::WaitingSignal, event.entity)) || !state ||
      !entities::is_open_workflow(state->json))
    return;
  const base::Duration now =
      time_of(step.table, entities::partition_of(event.entity.key), step.elapsed);
  for (const auto& [pair, queue] : queues_)
    for (const EntityPartition::Message& each : queue)
      if (pair.second == event.entity && each.lacks_room && each.waits_since < now &&
          !step.inputs->contains(base::text_hash(member_of(each.message.event), input)))
        violate("{} was not told that {} waits for room", event_text(event),
                send_text(each.message));
}

EntityModel::Work EntityModel::take_cause(const Observation& seen, const Step& step) {
  switch (seen.message.event.cause) {
    case Cause::Send:
      return take_send(seen, step);
    case Cause::Timer:
      return take_timer(seen, step);
    case Cause::Result:
      return take_result(seen);
    case Cause::Call:
    case Cause::Query:
      break;
  }
  return {step.called, false};
}

EntityModel::Work EntityModel::take_send(const Observation& seen, const Step& step) {
  const entities::Message& send = seen.message;
  const Pair pair{send.from, send.event.entity};
  const auto is_it = [&](const EntityPartition::Message& each) {
    return each.message.sequence == send.sequence && each.message.event == send.event;
  };
  std::deque<EntityPartition::Message>& queue = queues_[pair];
  std::deque<EntityPartition::Message>& dropped = dropped_[pair];
  auto found = std::ranges::find_if(dropped, is_it);
  const bool was_dropped = found != dropped.end();
  if (!was_dropped) found = std::ranges::find_if(queue, is_it);
  if (!was_dropped && found == queue.end())
    violate(
        "{} has arrived twice, too late after a drop, or before its sender's step had committed",
        send_text(send));
  const EntityPartition::Message taken = *found;
  for (const EntityPartition::Message& earlier : queue) {
    if (earlier.message.sequence >= send.sequence) break;
    if (!WorkflowOrder(partitions_, queues_).may_pass(schema_, seen, earlier, step))
      violate("{} has overtaken {}", send_text(send), send_text(earlier.message));
  }
  if (step.version < taken.message.version)
    violate("version {} has received {}, which version {} has made", step.version, send_text(send),
            taken.message.version);
  if (has_returned(seen)) (was_dropped ? dropped : queue).erase(found);
  std::erase_if(dropped, [&](const auto& each) { return each.message.sequence < send.sequence; });
  if (queue.empty()) queues_.erase(pair);
  return static_cast<const Work&>(taken);
}

EntityModel::Work EntityModel::take_timer(const Observation& seen, const Step& step) {
  const entities::Event& event = seen.message.event;
  auto& timers = partition_of(event.entity).timers;
  const auto found = timers.find(event);
  if (found == timers.end())
    violate("the timer {} has fired twice, or after it was cancelled", event_text(event));
  const EntityPartition::Timer timer = found->second;
  if (seen.now < timer.deadline || timer.provisional_delay)
    violate("the timer {} has fired before its deadline", event_text(event));
  if (const base::Duration early = timer.not_before - step.now; early > step.tolerance)
    violate("the timer {} has fired {:.3f} ms early", event_text(event), base::in_ms(early));
  // The end of a retention is no date of the application's.
  if (step.unix_time && step.unix_time < timer.date && seen.now < timer.deadline + kDateWaitMax &&
      event.method != entities::kForgetMethod)
    violate("the timer {} has seen a Unix time {:.3f} ms before its date", event_text(event),
            base::in_ms(timer.date.value() - *step.unix_time));
  found->second.is_parked = true;
  if (has_returned(seen)) timers.erase(found);
  return static_cast<const Work&>(timer);
}

EntityModel::Work EntityModel::take_result(const Observation& seen) {
  const entities::Event& event = seen.message.event;
  auto& results = partition_of(event.entity).results;
  const auto found = results.find(seen.message.sequence);
  if (found == results.end() || found->second.message.event != event)
    violate("{} is not the one result of a task that its entity waits for", event_text(event));
  const Work started = static_cast<const Work&>(found->second);
  if (has_returned(seen)) results.erase(found);
  return started;
}

EntityModel::Work EntityModel::delayed_work(const Work& cause, const Step& step,
                                            base::Duration delay) const {
  const base::Time due = step.now + delay;
  const std::uint32_t overtime = due < end_ ? 0 : cause.overtime + 1;
  return {cause.not_before + delay,
          cause.is_awaited && delay <= kAwaitedDelayMax && overtime <= kOvertimeLinksMax &&
              due <= end_ + kOvertimeMax,
          overtime};
}

/// The simulated operator drops only pending timers, sends and tasks.
void EntityModel::drop(const entities::Message& dropped, const Step& step) {
  if (dropped.event.cause == Cause::Call) {
    remove_task(dropped.from, dropped.sequence, step);
    return;
  }
  if (dropped.event.cause == Cause::Timer) {
    if (partition_of(dropped.from).timers.erase(dropped.event) == 0)
      violate("the timer {} was dropped, but was not pending", event_text(dropped.event));
    return;
  }
  const auto queue = queues_.find({dropped.from, dropped.event.entity});
  if (queue == queues_.end()) return;
  const auto found = std::ranges::find(queue->second, dropped.sequence,
                                       [](const auto& each) { return each.message.sequence; });
  if (found == queue->second.end()) return;  // It has taken effect, but was not acknowledged.
  if (!step.is_paused || found->was_parked) dropped_[queue->first].push_back(*found);
  queue->second.erase(found);
  if (queue->second.empty()) queues_.erase(queue);
}

std::optional<Observation::Kind> EntityModel::follow_request(const Step& step) {
  if (!step.request) return std::nullopt;
  if (const auto* visit = std::get_if<entities::Visit>(&*step.request);
      visit && visit->action == entities::Visit::Action::Retry)
    for (const std::string_view key : step.written) retry_task(key, step);
  const auto* finish = std::get_if<entities::Finish>(&*step.request);
  if (!finish) return std::nullopt;
  auto& tasks = partitions_[finish->partition].tasks;
  const auto found = tasks.find(finish->sequence);
  if (found == tasks.end() || found->second.open.id != finish->task_id) return std::nullopt;
  return found->second.follow({*finish, *schema_.stored_task(found->second.open.task.name),
                               find_task_(finish->task_id), step.version,
                               time_of(step.table, finish->partition, step.elapsed),
                               step.now + step.tolerance});
}

void EntityModel::retry_task(std::string_view key, const Step& step) {
  if (static_cast<Space>(table::space_of(key)) != Space::TaskIndex) return;
  const Partition partition = entities::partition_in(key);
  auto& tasks = partitions_[partition].tasks;
  const auto found = tasks.find(entities::sequence_in(key));
  if (found == tasks.end() || !found->second.is_parked(step.version))
    violate("an operator's retry has changed a task that was not parked");
  found->second.restart(time_of(step.table, partition, step.elapsed), step.called);
  found->second.retried = step.now;
}

EntityPartition::Task EntityModel::remove_task(const entities::EntityId& entity,
                                               std::uint64_t sequence, const Step& step) {
  auto found = partition_of(entity).tasks.extract(sequence);
  if (!found) violate("a task of {} has ended twice", text_of(entity));
  started_.at(found.mapped().open.id).ended = step.now;
  return std::move(found.mapped());
}

void EntityModel::end_task(const Observation& ended, const Step& step) {
  using End = entities::TaskResult::End;
  const entities::EntityId& entity = ended.message.from;
  const EntityPartition::Task task = remove_task(entity, ended.message.sequence, step);
  const entities::Task& started = task.open.task;
  const bool is_reported = ended.kind == Observation::Kind::Ended;
  const entities::TaskResult result =
      is_reported ? std::get<entities::Finish>(step.request.value()).result
                  : entities::TaskResult{.end = End::Refused,
                                         .text = ended.outcome.text,
                                         .has_given_up = ended.kind == Observation::Kind::GaveUp};
  if (task.progress.is_orphan || !result.ends_task()) return;
  if (result.end == End::Refused && started.then && !started.otherwise)
    violate("{} {}", task.text(),
            entities::unhandled_refusal_text(is_reported ? find_task_(task.open.id)->gives_up
                                                         : result.has_given_up));
  if (const auto event = event_after(entity, started, result))
    partition_of(entity).results[ended.message.sequence] = {
        {task.not_before, task.is_awaited, task.overtime, 0, task.offered},
        {*event, entity, ended.message.sequence},
        false,
        entities::digest_of_task(started.name, started.arguments)};
}

void EntityModel::cancel_tasks(const Observation& seen, const Step& step) {
  const entities::EntityId& entity = seen.message.event.entity;
  EntityPartition& partition = partition_of(entity);
  for (const entities::TaskCancellation& cancelled : seen.outcome.cancellations) {
    for (auto next = partition.tasks.begin(); next != partition.tasks.end();) {
      const auto& [sequence, task] = *next++;
      const entities::Task& started = task.open.task;
      if (task.open.entity == entity &&
          cancelled.covers(started.name, started.arguments,
                           task.progress.is_orphan ? std::nullopt : started.then))
        remove_task(entity, sequence, step);
    }
    const std::string digest = entities::digest_of_task(cancelled.name, cancelled.arguments);
    std::erase_if(partition.results, [&](const auto& each) {
      const entities::Event& result = each.second.message.event;
      return result.entity == entity &&
             (cancelled.position ? cancelled.covers_reply(result) : each.second.task == digest);
    });
  }
}

void EntityModel::forget_reply(std::string_view key, const Step& step) {
  const auto space = static_cast<Space>(table::space_of(key));
  if (space != Space::Reply && space != Space::CompactReply) return;
  const Partition partition = entities::partition_in(key);
  const auto forgotten = partitions_[partition].replies.extract(
      space == Space::Reply ? entities::compact_reply_key(key) : std::string(key));
  if (!forgotten) return;
  if (time_of(step.table, partition, step.elapsed) < forgotten.mapped().deadline)
    violate("an idempotency key of partition {} was forgotten before its deadline", partition);
  if (const base::Duration early = forgotten.mapped().not_before - step.now; early > step.tolerance)
    violate("an idempotency key of partition {} was forgotten {:.3f} ms early", partition,
            base::in_ms(early));
}

void EntityModel::add_outgoing(const Observation& seen, const Step& step, const Work& cause) {
  const entities::EntityId& entity = seen.message.event.entity;
  const Work work{step.now, cause.is_awaited, cause.overtime, cause.origin};
  std::uint64_t sequence = seen.first_sequence;
  const auto stored = [&]<typename Record>(const Record& missing) {
    const auto outgoing = entities::read_record<entities::Outgoing>(
        step.table, entities::outbox_key(entities::partition_of(entity.key), sequence));
    return outgoing && std::holds_alternative<Record>(*outgoing) ? std::get<Record>(*outgoing)
                                                                 : missing;
  };
  for (const entities::Send& each : seen.outcome.sends) {
    const entities::Message committed = stored(entities::Message());
    const entities::Message send{each.event(entity), entity,       sequence, 0,
                                 step.version,       committed.run};
    if (committed.event != send.event)
      violate("{} has not committed with its step", send_text(send));
    queues_[{entity, each.to}].push_back({work, send});
    ++sequence;
  }
  for (const entities::Task& each : seen.outcome.tasks) {
    // A later handler of the same step may have cancelled the task, and then no id is stored.
    const entities::OpenTask open{
        entity, each,
        stored(entities::OpenTask{.id = fmt::format("unstored-{}", started_.size())}).id};
    if (!started_.emplace(open.id, Started{open, sequence}).second)
      violate("the task id {} is used twice", open.id);
    EntityPartition::Task& task =
        partition_of(entity).tasks[sequence++] = {delayed_work(work, step, {}), {open}};
    task.restart(time_of(step.table, entities::partition_of(entity.key), step.elapsed),
                 cause.not_before);
    task.is_provisional = !step.may_start_deadlines();
  }
}

void EntityModel::apply(const Observation& seen, const Step& step, const Work& cause) {
  const entities::EntityId& entity = seen.message.event.entity;
  EntityPartition& partition = partition_of(entity);
  if (seen.outcome.keeps_state) return;
  if (seen.outcome.deletes) {
    partition.states.erase(entity);
    partition.entries.remove(entity);
    std::erase_if(partition.timers, [&](const auto& each) { return each.first.entity == entity; });
    std::erase_if(partition.results,
                  [&](const auto& each) { return each.second.message.event.entity == entity; });
    for (auto& [sequence, task] : partition.tasks)
      task.progress.is_orphan |= task.open.entity == entity;
    return;
  }
  entities::StoredState& state = partition.states[entity];
  state = state_after(std::move(state), seen.outcome, step.version_of(seen));
  for (const entities::TableChange& change : seen.outcome.table_changes)
    partition.entries.apply(entity, change, step.version);
  for (const entities::TimerChange& timer : seen.outcome.timers) {
    const entities::Event event{Cause::Timer, entity, timer.method, timer.arguments};
    partition.timers.erase(event);
    if (!timer.delay) continue;
    const base::Duration delay = *timer.delay;
    partition.timers[event] = {delayed_work(cause, step, delay),
                               seen.now.value_or(base::Duration()) + delay};
    if (step.unix_time) partition.timers[event].date = *step.unix_time + delay;
    if (!step.may_start_deadlines()) partition.timers[event].provisional_delay = delay;
    partition.timers[event].is_awaited &= timer.method != entities::kForgetMethod;
  }
}

std::uint64_t EntityModel::compare(const table::Table& table, Partition partition) {
  const std::set<std::string> expected = partitions_[partition].facts();
  const EntityPartition hosted = read_partition(table, partition);
  const std::set<std::string> stored = hosted.facts();
  for (const std::string& fact : expected)
    if (!stored.contains(fact))
      violate("the table does not show that {}", base::truncated(fact, 300));
  for (const std::string& fact : stored)
    if (!expected.contains(fact))
      violate("the table shows wrongly that {}", base::truncated(fact, 300));
  TableModel& entries = partitions_[partition].entries;
  entries.check_changes(table, partition);
  for (const auto& [entity, state] : hosted.states) entries.check_revision(entity, state.revision);
  return digest_of(stored, entries);
}

bool EntityModel::check_table(const table::Table& table, const cluster::SlotSet& slots) {
  bool has_entries = false;
  for (auto& [partition, contents] : partitions_) {
    if (!has_partition(slots, partition)) continue;
    compare(table, partition);
    contents.entries.check_all(table, partition);
    has_entries |= !contents.entries.empty();
  }
  return has_entries;
}

void EntityModel::check_reply(const Step& step, const entities::Event& call, const std::string& key,
                              const entities::Reply& reply, base::Duration lifetime) {
  using entities::Status;
  // Expired timeouts run before the call.
  const bool has_run =
      !step.observations.empty() && step.observations.back().message.event.has_caller();
  if (has_run && reply != reply_after(step.observations.back().outcome))
    violate("the reply to {} is not that of its handler", event_text(call));
  const base::Duration now =
      time_of(step.table, entities::partition_of(call.entity.key), step.elapsed);
  const std::uint64_t request = base::text_hash(call.arguments, base::text_hash(call.method));
  auto& replies = partition_of(call.entity).replies;
  const std::string record =
      entities::compact_reply_key(prefix_of(Space::Reply, call.entity) + key);
  const auto found = replies.find(record);
  // A record may stay for a while after its deadline, and forget_reply() sees its end.
  if (found != replies.end() &&
      (now < found->second.deadline || reply.status != Status::Unavailable)) {
    const entities::RecordedReply& first = found->second.reply;
    if (has_run) violate("{} has run twice with the idempotency key {}", event_text(call), key);
    if (first.request == request ? reply != entities::Reply{first.status, first.text}
                                 : reply.status != Status::Conflict)
      violate("{} with the used idempotency key {} got the reply {}", event_text(call), key,
              base::shown(text_of(reply)));
  } else if (!has_run && reply.status != Status::Unavailable) {
    violate("{} got the reply {} without running", event_text(call), base::shown(text_of(reply)));
  } else if (!key.empty() && (reply.status == Status::Ok || reply.status == Status::Refused)) {
    replies[record] = {{request, reply.status, reply.text}, now + lifetime, step.called + lifetime};
  }
}

std::optional<std::uint64_t> EntityModel::sequence_of(const entities::TaskAttempt& attempt) const {
  const auto found = started_.find(attempt.id);
  if (found == started_.end()) return std::nullopt;
  const entities::OpenTask& open = found->second.open;
  if (open.entity != attempt.entity || open.task.name != attempt.name ||
      open.task.arguments != attempt.arguments)
    return std::nullopt;
  return found->second.sequence;
}

const TaskModel* EntityModel::open_task(const entities::TaskAttempt& attempt) const {
  const auto partition = partitions_.find(entities::partition_of(attempt.entity.key));
  if (partition == partitions_.end()) return nullptr;
  const auto found = partition->second.tasks.find(started_.at(attempt.id).sequence);
  return found != partition->second.tasks.end() && found->second.open.id == attempt.id
             ? &found->second
             : nullptr;
}

bool EntityModel::has_parked_tasks() const {
  return std::ranges::any_of(partitions_, [](const auto& partition) {
    return std::ranges::any_of(partition.second.tasks, [](const auto& each) {
      return each.second.is_awaited && each.second.may_be_parked();
    });
  });
}

void EntityModel::check_backup(const Images& images, base::Time began) const {
  sends_in(images);
  for_each_partition(images, [&](Partition partition, const table::Table& table, agent::StepTime) {
    const std::uint64_t digest =
        digest_of(read_partition(table, partition).facts(), TableModel(table, partition));
    bool was_empty = true;  // at some moment since the backup began
    if (const auto history = history_.find(partition); history != history_.end())
      for (auto each = history->second.rbegin(); each != history->second.rend(); ++each) {
        const auto& [since, had] = *each;
        if (had == digest) return;
        was_empty = since >= began;
        if (!was_empty) break;
      }
    if (!was_empty || digest != digest_of({}, {}))
      violate("a backup has a state of partition {} that did not exist while it ran", partition);
  });
}

void EntityModel::restore(const Images& images, base::Time now,
                          std::optional<base::Time> aged_until) {
  partitions_.clear();
  queues_.clear();
  dropped_.clear();
  for (const EntityPartition::Message& send : sends_in(images))
    queues_[{send.message.from, send.message.event.entity}].push_back(send);
  for_each_partition(images, [&](Partition at, const table::Table& table, agent::StepTime time) {
    EntityPartition partition = read_partition(table, at);
    read_replies(table, at, partition);
    partition.entries = TableModel(table, at);
    for (auto& [entity, state] : partition.states) state.revision = state.tables.digest({});
    const base::Time taken(time.unix_time - kSimulatedEpoch);
    const base::Duration reached = time_of(table, at, time.elapsed);
    for (auto& [event, timer] : partition.timers) {
      timer.is_awaited =
          timer.deadline <= reached + kAwaitedDelayMax && event.method != entities::kForgetMethod;
      if (!timer.is_parked) timer.not_before = taken + (timer.deadline - reached);
      if (event.method == entities::kForgetMethod && !timer.is_parked)
        timer.provisional_delay = provisional_in(table, event.entity).retention;
    }
    for (auto& [sequence, result] : partition.results) result.was_parked = true;
    for (auto& [sequence, task] : partition.tasks) {
      started_.at(task.open.id).ended.reset();
      task.is_provisional = provisional_in(table, task.open.entity).has_task(sequence);
    }
    // A partition without a header has never seen the time, and takes that of any shard.
    if (table.find(prefix_of(Space::Header, at)))
      partition.time = reached + (aged_until.value_or(taken) - taken);
    if (!history_.contains(at)) return;  // No handler has run in it, so no backup has anything.
    history_[at].emplace_back(now, digest_of(partition.facts(), partition.entries));
    partitions_[at] = std::move(partition);
  });
}

std::map<entities::EntityId, entities::StoredState> EntityModel::states() const {
  std::map<entities::EntityId, entities::StoredState> all;
  for (const auto& [number, partition] : partitions_)
    all.insert(partition.states.begin(), partition.states.end());
  return all;
}

std::optional<std::string> EntityModel::pending() const {
  for (const auto& [pair, queue] : queues_)
    for (const EntityPartition::Message& each : queue)
      if (each.is_awaited && !each.lacks_room)
        return send_text(each.message) + " has not taken effect";
  for (const auto& [number, partition] : partitions_) {
    for (const auto& [event, timer] : partition.timers)
      if (timer.is_awaited) return "the timer " + event_text(event) + " has not taken effect";
    for (const auto& [sequence, task] : partition.tasks)
      if (task.is_awaited) return task.text() + " has not ended";
    for (const auto& [sequence, result] : partition.results)
      if (result.is_awaited)
        return "the result " + event_text(result.message.event) + " has not taken effect";
  }
  return std::nullopt;
}

}  // namespace ovid::service_sim
