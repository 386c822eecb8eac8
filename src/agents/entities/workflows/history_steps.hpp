#pragma once

// Records what workflows do. An open workflow has a timeline beside its journal, and its end joins
// the two into a history. These functions ask for no fresh timestamp. Call them before the step
// stores the workflow's new state.

#include <optional>

#include "agents/entities/host/step_output.hpp"
#include "agents/entities/workflows/history.hpp"

namespace ovid::entities {

/// Records a step after which the workflow is open.
void record_progress(ShardRecords& records, const Event& event,
                     const std::optional<StoredState>& before, const Outcome& outcome);
/// Records the step in which the function ends, as record_end() does, and logs a missing result.
WorkflowEnd record_last_step(ShardRecords& records, StepOutput& output, const Event& event,
                             const std::optional<StoredState>& before, const Outcome& outcome,
                             const TraceParent& trace);
/// Records the attempts of a task that has ended or is reset, if a workflow waits for it.
void record_attempts(ShardRecords& records, const OpenTask& open, const TaskProgress& progress);

/// Returns the history of an open workflow with this record. Its `run` is empty.
WorkflowHistory history_so_far(const Transaction& records, const EntityId& workflow,
                               const WorkflowRecord& record);
/// Counts an end, and replaces the timeline by the history. Returns the value of StoredState::end.
WorkflowEnd record_end(ShardRecords& records, const EntityId& workflow, WorkflowOutcome outcome,
                       WorkflowHistory history);

/// Adds up the ends in these slots, by the current names of their types.
cluster::EndCounts count_ends(const table::Table& table, const cluster::SlotSet& slots,
                              const Schema& schema);

}  // namespace ovid::entities
