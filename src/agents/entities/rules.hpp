#pragma once

// What a shard may store and do at each level (docs/internals/levels.md).

#include "core/agent/level.hpp"

namespace ovid::entities {

struct Rules {
  bool has_workflows;
  bool has_tables;
  bool has_histories;
  bool has_tombstones;
  bool has_compact_replies;
  bool keeps_exact_numbers;  ///< in the requests of idempotency keys
  bool names_runs;
  bool lets_signals_wait;
  bool has_state_reserve;
  bool has_tracing;
  bool expects_events;  ///< see expected_events.hpp
  bool reports_pending_events;
  bool extends_short_retentions;
  bool has_provisional_deadlines;
};

constexpr Rules rules_of(agent::Level level) {
  return {.has_workflows = level >= agent::kWorkflowLevel,
          .has_tables = level >= agent::kTablesLevel,
          .has_histories = level >= agent::kHistoryLevel,
          .has_tombstones = level >= agent::kTombstoneLevel,
          .has_compact_replies = level >= agent::kCompactReplyLevel,
          .keeps_exact_numbers = level >= agent::kExactNumbersLevel,
          .names_runs = level >= agent::kRunsLevel,
          .lets_signals_wait = level >= agent::kRunsLevel,
          .has_state_reserve = level >= agent::kRunsLevel,
          .has_tracing = level >= agent::kTracingLevel,
          .expects_events = level >= agent::kEventOrderLevel,
          .reports_pending_events = level >= agent::kEventOrderLevel,
          .extends_short_retentions = level >= agent::kEventOrderLevel,
          .has_provisional_deadlines = level >= agent::kProvisionalDeadlineLevel};
}

}  // namespace ovid::entities
