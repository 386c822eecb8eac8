#include "agents/entities/host/outcome_writer.hpp"

#include <utility>

#include <fmt/format.h>

#include "agents/entities/host/open_tasks.hpp"
#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/history_steps.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "agents/entities/workflows/waiting_signals.hpp"
#include "agents/entities/workflows/workflow_runs.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kWaitBytesMax = 400;

/// An entity that polls, through any cycle of timers, tasks and sends, must leave its first trace.
bool inherits_trace(const TimerChange& timer, const Event& cause) {
  return timer.method == kTimeoutMethod ||
         (timer.method != kForgetMethod && cause.cause == Event::Cause::Call);
}

/// Borrows its arguments.
class OutcomeWriter {
 public:
  OutcomeWriter(ShardRecords& records, StepOutput& output) : records_(records), output_(output) {}

  std::uint64_t write(const Message& message, const Outcome& outcome);

 private:
  void write_state(const Event& event, const std::optional<StoredState>& before,
                   const Outcome& outcome, const RunNames& names, const TraceParent& trace);
  void write_entry(const EntityId& entity, const TableChange& change);
  void write_send(const EntityId& from, const Send& send, std::uint64_t sequence, std::uint64_t run,
                  const TraceParent& trace);
  void write_task(const EntityId& entity, const Task& task, std::uint64_t sequence,
                  const TraceParent& trace);
  void write_timer(const EntityId& entity, const TimerChange& timer, const TraceParent& trace);
  void remove_entity(const EntityId& entity);

  ShardRecords& records_;
  StepOutput& output_;
};

std::uint64_t OutcomeWriter::write(const Message& message, const Outcome& outcome) {
  const EntityId& entity = message.event.entity;
  const auto before = records_.state_of(entity);
  const RunNames names(message, outcome, before ? before->wait : std::nullopt,
                       [&] { return new_run_name(records_, entity); });
  const TraceParent& trace = trace_of_step(message, before);
  cancel_tasks(records_, entity, outcome.cancellations);
  const std::size_t count = outcome.sends.size() + outcome.tasks.size();
  const std::uint64_t first =
      count > 0 ? records_.take_sequences(partition_of(entity.key), count) : 0;
  std::uint64_t sequence = first;
  for (std::size_t i = 0; i < outcome.sends.size(); ++i)
    write_send(entity, outcome.sends[i], sequence++, names.of_send(i),
               answers_call(message, outcome, i) ? message.trace : trace);
  for (const Task& task : outcome.tasks) write_task(entity, task, sequence++, trace);
  if (outcome.deletes) {
    remove_entity(entity);
    output_.notify(notice_of(entity));
  } else {
    for (const TimerChange& timer : outcome.timers)
      write_timer(entity, timer, inherits_trace(timer, message.event) ? trace : TraceParent());
    if (!outcome.keeps_state) write_state(message.event, before, outcome, names, trace);
  }
  if (!outcome.keeps_state) schedule_admission(records_, entity);
  return first;
}

void OutcomeWriter::write_state(const Event& event, const std::optional<StoredState>& before,
                                const Outcome& outcome, const RunNames& names,
                                const TraceParent& trace) {
  const EntityId& entity = event.entity;
  StoredState state{records_.host().version, outcome.state, before ? before->revision : 0};
  for (const TableChange& change : outcome.table_changes) write_entry(entity, change);
  if (!outcome.table_changes.empty())
    state.revision = records_.take_sequences(partition_of(entity.key), 1);
  const bool had_wait = before && before->wait;
  if (!outcome.awaited && before && (had_wait || !before->end.empty())) {
    // New code may have made a plain entity of a workflow.
    const Schema::Type* const type = records_.schema().stored_type(entity.type);
    if (type && type->is_workflow) {
      state.wait = before->wait;
      state.end = before->end;
    } else {
      erase_history(records_, entity, *before);
    }
  }
  if (outcome.awaited && !outcome.awaited->empty())
    state.wait = Wait{base::truncated(*outcome.awaited, kWaitBytesMax), records_.unix_time()};
  if (state.wait) {
    names.store_in(*state.wait);
    state.wait->trace = had_wait ? before->wait->trace : trace;
    record_progress(records_, event, before, outcome);
  } else if (outcome.awaited) {
    state.end = record_last_step(records_, output_, event, before, outcome, trace);
  }
  if (before == state && !outcome.awaited) return;
  records_.put(prefix_of(Space::Entity, entity), state);
  output_.notify(notice_of(entity));
  if (state.wait && !had_wait) records_.add(prefix_of(Space::OpenWorkflow, entity));
  if ((outcome.awaited || had_wait) && !state.wait) {
    records_.erase(prefix_of(Space::OpenWorkflow, entity));
    records_.remove_timers(expected_prefix(entity));
    output_.notify(end_notice_of(entity));
  }
  // A workflow has no tables, and its library warns of a long journal.
  if (state.json.size() > kLargeStateBytes && !state.wait)
    output_.warn_of_large_state(entity, state.json.size(), trace);
}

void OutcomeWriter::write_entry(const EntityId& entity, const TableChange& change) {
  std::string key = prefix_of(Space::Entry, entity) + entry_name(change.table, change.key);
  if (change.key.empty())
    records_.erase_range(std::move(key));
  else if (change.value)
    records_.put(std::move(key), StoredEntry{records_.host().version, *change.value});
  else
    records_.erase(std::move(key));
}

void OutcomeWriter::write_send(const EntityId& from, const Send& send, std::uint64_t sequence,
                               std::uint64_t run, const TraceParent& trace) {
  const Partition own = partition_of(from.key);
  std::string lane = lane_key(Space::Sent, own, partition_of(send.to.key));
  const std::uint64_t number = records_.get<std::uint64_t>(lane).value_or(0) + 1;
  records_.put(std::move(lane), number);
  records_.put(outbox_key(own, sequence), Outgoing{Message{send.event(from), from, sequence, number,
                                                           records_.host().version, run, trace}});
}

void OutcomeWriter::write_task(const EntityId& entity, const Task& task, std::uint64_t sequence,
                               const TraceParent& trace) {
  const Partition own = partition_of(entity.key);
  std::string id = fmt::format("{:016x}-{}-{}", records_.host().incarnation, own, sequence);
  records_.put(outbox_key(own, sequence),
               Outgoing{OpenTask{entity, task, std::move(id), records_.unix_time(), trace}});
  records_.put(task_key(entity, sequence),
               TaskProgress{.since = start_task_deadline(records_, entity, task, sequence)});
}

void OutcomeWriter::write_timer(const EntityId& entity, const TimerChange& timer,
                                const TraceParent& trace) {
  const std::string key = timer_key(entity, timer.method, timer.arguments);
  // A timer whose handler has failed has not taken effect, so it is replaced like one that is set.
  records_.erase_all(queue_of({.event = timer_in(key)}));
  records_.remove_timer(key);
  if (!timer.delay) return;
  // The next start may come at once after a short retention, whose end must then be known.
  if (records_.rules().has_provisional_deadlines && timer.method == kForgetMethod &&
      *timer.delay >= kResultLifetimeMin) {
    records_.note_event_time(partition_of(entity.key),
                             start_retention(records_, entity, *timer.delay));
    return;
  }
  const bool has_grace = timer.method == kForgetMethod;
  records_.set_timer(
      key, *timer.delay + (has_grace ? records_.grace_period_of(entity) : base::Duration()), trace);
}

void OutcomeWriter::remove_entity(const EntityId& entity) {
  const auto state = records_.state_of(entity);
  records_.erase_all(prefix_of(Space::Entity, entity));
  if (state && state->wait) records_.erase(prefix_of(Space::OpenWorkflow, entity));
  if (state) erase_history(records_, entity, *state);
  records_.remove_timers(prefix_of(Space::Timer, entity));
  records_.erase_all(parked_prefix(entity, Event::Cause::Timer));
  records_.erase_all(parked_prefix(entity, Event::Cause::Result));
  const table::Table before = records_.table();
  before.scan(prefix_of(Space::TaskIndex, entity), {}, [this](table::Table::Entry task) {
    auto progress = cluster::decode_stored<TaskProgress>(task.value);
    if (!std::exchange(progress.is_orphan, true)) records_.put(std::string(task.key), progress);
    return true;
  });
  // Empty tables are erased too, since a salvage may lose the step that has emptied them.
  if (state && state->revision != 0) records_.erase_range(prefix_of(Space::Entry, entity));
}

}  // namespace

std::uint64_t write_outcome(ShardRecords& records, StepOutput& output, const Message& message,
                            const Outcome& outcome) {
  return OutcomeWriter(records, output).write(message, outcome);
}

}  // namespace ovid::entities
