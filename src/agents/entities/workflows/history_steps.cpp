#include "agents/entities/workflows/history_steps.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

using MarkKind = TimelineMark::Kind;

constexpr std::size_t kLoggedReasonBytesMax = 2048;

bool keeps_histories(const ShardRecords& records) {
  return records.rules().has_histories && records.host().limits.histories > 0;
}

std::vector<JsonPart> journal_in(std::string_view state) {
  return json_parts(state, {kWorkflowField, "journal"});
}

bool has_outcome(const JsonPart& entry) {
  return !json_member(json_parts(entry.value), "outcome").empty();
}

void mark_advance(Timeline& timeline, std::size_t entries, base::Duration unix_time) {
  timeline.entries = entries;
  timeline.marks.push_back({MarkKind::Advance, entries, unix_time});
}

/// A workflow has no timeline before its start, after an eviction, or from below level 7.
Timeline timeline_or_new(const ShardRecords& records, const EntityId& workflow) {
  if (auto stored = find_timeline(records, workflow)) return *std::move(stored);
  Timeline timeline{.created = records.access().peek_time().unix_time};
  const auto state = records.state_of(workflow);
  if (state && state->wait)
    mark_advance(timeline, journal_in(state->json).size(), {});
  else
    timeline.started = timeline.created;
  return timeline;
}

void restart_timeline(ShardRecords& records, const EntityId& workflow, Timeline& timeline) {
  erase_timeline(records, workflow);
  const base::Duration now = records.access().peek_time().unix_time;
  timeline = {.created = now, .started = timeline.started, .restarted = now};
}

/// The end of a task has its mark already, from record_attempts().
bool is_reply_to_call(const Event& event) {
  return event.method == kReplyMethod && event.cause == Event::Cause::Send;
}

void mark_reply(Timeline& timeline, const Event& event, base::Duration unix_time) {
  if (const auto position = is_reply_to_call(event) ? replied_position(event) : std::nullopt)
    timeline.marks.push_back({MarkKind::End, *position, unix_time});
}

std::optional<TimelineMark> mark_of_task(const OpenTask& open, const TaskProgress& progress) {
  const std::optional<Continuation>& then = open.task.then;
  if (progress.is_orphan || !then || then->method != kReplyMethod) return std::nullopt;
  const auto position = position_in(then->context);
  if (!position) return std::nullopt;
  return TimelineMark{.kind = MarkKind::End,
                      .position = *position,
                      .attempts = std::max(progress.attempts, progress.failures),
                      .error = progress.error};
}

void add_open_tasks(const table::Table& table, const EntityId& workflow,
                    std::vector<TimelineMark>& marks) {
  table.scan(prefix_of(Space::TaskIndex, workflow), {}, [&](table::Table::Entry index) {
    const auto outgoing =
        read_record<Outgoing>(table, outbox_key(partition_in(index.key), sequence_in(index.key)));
    if (const auto* const open = outgoing ? std::get_if<OpenTask>(&*outgoing) : nullptr)
      if (auto mark = mark_of_task(*open, cluster::decode_stored<TaskProgress>(index.value)))
        marks.push_back(*std::move(mark));
    return true;
  });
}

/// A task that is cancelled in its own first step never reaches the outbox, and so has no mark.
void end_cancelled_tasks(const std::vector<JournalEntry>& journal,
                         std::vector<StepHistory>& steps) {
  for (std::size_t i = 0; i < journal.size(); ++i) {
    if (journal[i].kind != "cancel") continue;
    const std::size_t task = base::numbers::whole<std::size_t>(journal[i].name).value_or(i);
    if (task < i && journal[task].kind == "task" && steps[task].began == steps[i].began)
      steps[task].ended = steps[i].began;
  }
}

std::vector<StepHistory> steps_of(const std::vector<JournalEntry>& journal,
                                  const std::vector<TimelineMark>& marks) {
  std::vector<StepHistory> steps(journal.size());
  std::size_t begun = 0;
  for (const TimelineMark& mark : marks) {
    if (mark.kind == MarkKind::Advance) {
      // Only the last entry can be an open wait, and the function advances once that has ended.
      if (begun > 0 && journal[begun - 1].is_wait() && steps[begun - 1].ended == base::Duration())
        steps[begun - 1].ended = mark.unix_time;
      for (; begun < std::min<std::size_t>(mark.position, steps.size()); ++begun) {
        const JournalEntry& entry = journal[begun];
        steps[begun].began = mark.unix_time;
        if (!entry.is_handle() && !(entry.is_wait() && begun + 1 == mark.position))
          steps[begun].ended = mark.unix_time;
      }
    } else if (mark.position < steps.size()) {
      StepHistory& step = steps[mark.position];
      step.ended = mark.unix_time;
      step.attempts = mark.attempts;
      if (!mark.error.empty()) step.error = mark.error;
    }
  }
  end_cancelled_tasks(journal, steps);
  return steps;
}

WorkflowHistory history_from(const Transaction& records, const EntityId& workflow,
                             const WorkflowRecord& record, const Timeline& timeline) {
  std::vector<TimelineMark> marks = marks_of(records, workflow, timeline);
  if (std::ranges::any_of(record.journal, &JournalEntry::is_open_handle))
    add_open_tasks(records.table(), workflow, marks);
  return {.started = timeline.started,
          .restarted = timeline.restarted,
          .steps = steps_of(record.journal, marks)};
}

WorkflowHistory final_history(ShardRecords& records, const Event& event,
                              const std::optional<StoredState>& before, const Outcome& outcome) {
  if (!keeps_histories(records)) return {};
  WorkflowRecord record = workflow_record_of(outcome.final_record);
  const bool is_inferred = record.arguments.empty();
  if (is_inferred) record = infer_final_record(before ? before->json : "", event, outcome);
  if (record.version == 0) record.version = records.host().version;
  const base::Duration now = records.access().peek_time().unix_time;
  Timeline timeline = timeline_or_new(records, event.entity);
  mark_reply(timeline, event, now);
  if (outcome.sends_before_restart) restart_timeline(records, event.entity, timeline);
  // The end counts as an entry, so that no wait is the last one.
  mark_advance(timeline, record.journal.size() + 1, now);
  WorkflowHistory history = history_from(records, event.entity, record, timeline);
  history.run = std::move(record);
  history.is_inferred = is_inferred;
  return history;
}

}  // namespace

void record_progress(ShardRecords& records, const Event& event,
                     const std::optional<StoredState>& before, const Outcome& outcome) {
  if (!outcome.awaited && !is_reply_to_call(event)) return;
  if (!keeps_histories(records)) return erase_timeline(records, event.entity);
  const base::Duration now = records.access().peek_time().unix_time;
  Timeline timeline = timeline_or_new(records, event.entity);
  mark_reply(timeline, event, now);
  if (outcome.awaited) {
    const std::vector<JsonPart> journal = journal_in(outcome.state);
    // A library of 0.6.0 does not report restarts. Within a run, a new await needs a new entry or a
    // new outcome.
    if (outcome.sends_before_restart || journal.size() < timeline.entries ||
        (before && journal.size() == timeline.entries &&
         std::ranges::count_if(journal, has_outcome) <=
             std::ranges::count_if(journal_in(before->json), has_outcome)))
      restart_timeline(records, event.entity, timeline);
    mark_advance(timeline, journal.size(), now);
    // A wait may end at once, and the function then await an earlier handle.
    if (!journal.empty() && has_outcome(journal.back()))
      mark_advance(timeline, journal.size(), now);
  }
  put_timeline(records, event.entity, std::move(timeline));
}

WorkflowEnd record_last_step(ShardRecords& records, StepOutput& output, const Event& event,
                             const std::optional<StoredState>& before, const Outcome& outcome,
                             const TraceParent& trace) {
  const WorkflowOutcome end = workflow_outcome_in(outcome.state);
  if (end != WorkflowOutcome::Returned) {
    const base::LogFields fields = log_fields(records.schema(), event.entity, trace);
    const std::string reason = json_string(workflow_refusal(outcome.state));
    output.log(base::Severity::Warning,
               fmt::format("{}: the workflow has ended without a result ({}): {}", fields.entity,
                           kWorkflowOutcomeNames.at(static_cast<std::size_t>(end)),
                           base::on_one_line(base::truncated(reason, kLoggedReasonBytesMax))),
               fields);
  }
  WorkflowHistory history = final_history(records, event, before, outcome);
  history.trace = trace;
  return record_end(records, event.entity, end, std::move(history));
}

void record_attempts(ShardRecords& records, const OpenTask& open, const TaskProgress& progress) {
  auto mark = keeps_histories(records) ? mark_of_task(open, progress) : std::nullopt;
  if (!mark || !records.has(prefix_of(Space::OpenWorkflow, open.entity))) return;
  mark->unix_time = records.access().peek_time().unix_time;
  Timeline timeline = timeline_or_new(records, open.entity);
  timeline.marks.push_back(*std::move(mark));
  put_timeline(records, open.entity, std::move(timeline));
}

WorkflowHistory history_so_far(const Transaction& records, const EntityId& workflow,
                               const WorkflowRecord& record) {
  return history_from(records, workflow, record,
                      find_timeline(records, workflow).value_or(Timeline{}));
}

WorkflowEnd record_end(ShardRecords& records, const EntityId& workflow, WorkflowOutcome outcome,
                       WorkflowHistory history) {
  if (!records.rules().has_histories) return {};
  std::string key = prefix_of(Space::EndCount, partition_of(workflow.key)) + workflow.type;
  auto counts = records.get<OutcomeCounts>(key).value_or(OutcomeCounts{});
  counts.resize(std::max(counts.size(), kWorkflowOutcomeNames.size()));
  ++counts[static_cast<std::size_t>(outcome)];
  records.put(std::move(key), counts);
  const WorkflowEnd end{outcome, records.access().peek_time().unix_time};
  erase_timeline(records, workflow);
  history.run.signals.clear();
  if (keeps_histories(records)) put_history(records, workflow, end, std::move(history));
  return end;
}

cluster::EndCounts count_ends(const table::Table& table, const cluster::SlotSet& slots,
                              const Schema& schema) {
  const auto has = [&](Partition partition) {
    const std::uint16_t slot = slot_of(partition);
    return cluster::covers(slots, {slot, static_cast<std::uint16_t>(slot + 1)});
  };
  cluster::EndCounts all;
  const auto sums_of = [&](const std::string& type) -> OutcomeCounts& {
    return all.by_type.try_emplace(type, kWorkflowOutcomeNames.size()).first->second;
  };
  for (std::size_t each = 0; each < kPartitions; ++each)
    if (has(static_cast<Partition>(each))) ++all.partitions;
  for (const Schema::Type& type : schema.types)
    if (type.is_workflow) sums_of(type.name);
  table.scan(prefix_of(Space::EndCount), {}, [&](table::Table::Entry record) {
    if (!has(partition_in(record.key))) return true;
    OutcomeCounts& sums = sums_of(schema.shown(entity_in(record.key)).type);
    const auto counts = cluster::decode_stored<OutcomeCounts>(record.value);
    for (std::size_t i = 0; i < std::min(sums.size(), counts.size()); ++i) sums[i] += counts[i];
    return true;
  });
  return all;
}

}  // namespace ovid::entities
