#pragma once

// What one step of a host emits besides records: lines of the log, notices for listeners, and
// observations for checkers and traces.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/handler_runner.hpp"
#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/observation.hpp"

namespace ovid::entities {

/// Borrows its arguments, and lives for one step.
class StepOutput {
 public:
  StepOutput(const ShardRecords& records, LogLimits& limits, agent::Effects& effects,
             table::Access& access)
      : records_(records), limits_(limits), effects_(effects), access_(access) {}

  void log(base::Severity severity, std::string text, base::LogFields fields = {});
  void notify(const std::string& notice);
  void observe(const Observation& observation);
  /// Logs the lines of a handler that has returned. Call it before the outcome is written, which
  /// may end a workflow and its trace.
  void log_lines(const Message& message, const Outcome& outcome);
  /// Tells observers, and the log, of a handler that has not returned.
  void report_failure(const Message& message, const Outcome& outcome,
                      const std::string& idempotency_key = {});
  void warn_of_capacity();
  void warn_of_large_state(const EntityId& entity, std::size_t bytes, const TraceParent& trace);

  /// Buffers all output until end_buffering(), which either emits or drops it.
  void begin_buffering() { buffer_.emplace(); }
  void end_buffering(bool emits);
  /// The group discards a read that has asked for the time, with its lines, and repeats it as a
  /// write. So such a read counts no traceback and no failure.
  void note_time_read() { is_discarded_read_ = access_.is_read(); }
  /// Forgets the failures, and undoes the changes to the LogLimits.
  void discard();
  /// Returns what the step reports to its runner when it commits.
  const std::vector<FailureReport>& failures() const { return failures_; }

 private:
  template <typename Effect>
  void emit(Effect effect);
  /// Saves the limits first, so that discard() can restore them.
  LogLimits& changed_limits();
  /// Returns how often the outcome's traceback has occurred, or 0 if it has none.
  std::uint64_t write_log(const Outcome& outcome, const base::LogFields& fields);
  base::LogFields fields_of(const Message& message, const Outcome& outcome) const;

  const ShardRecords& records_;
  LogLimits& limits_;
  agent::Effects& effects_;
  table::Access& access_;
  std::optional<std::vector<std::function<void()>>> buffer_;
  std::optional<LogLimits> saved_limits_;
  std::vector<FailureReport> failures_;
  bool is_discarded_read_ = false;
};

/// A workflow stays in the trace of its start, whoever signals it.
const TraceParent& trace_of_step(const Message& message, const std::optional<StoredState>& state);

}  // namespace ovid::entities
