#pragma once

// What operators learn of the latest run of a workflow. A finished workflow's history is also a
// stored format. All times are Unix times, and 0 if they are unknown.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "agents/entities/workflows/workflow_record.hpp"

namespace ovid::entities {

/// The names, indexed by WorkflowOutcome.
inline constexpr std::array<std::string_view, 5> kWorkflowOutcomeNames{
    "completed", "refused", "cancelled", "timed_out", "terminated"};

/// What a history adds to one entry of the journal.
struct StepHistory {
  base::Duration began{};
  base::Duration ended{};
  std::uint32_t attempts = 0;  ///< those of a task that have ended
  std::string error{};         ///< of the task's latest attempt that has failed

  static auto fields(auto& self) {
    return std::tie(self.began, self.ended, self.attempts, self.error);
  }
};

struct WorkflowHistory {
  base::Duration started{};
  base::Duration restarted{};  ///< The time of the latest restart.
  /// The record just before the end, without signals. An open workflow has its record in
  /// its state instead.
  WorkflowRecord run{};
  std::vector<StepHistory> steps{};  ///< one for each entry of the journal
  bool is_abridged = false;
  /// The library has not reported its final record, so the entries of the last step may be missing.
  bool is_inferred = false;
  TraceParent trace{};  ///< An open workflow has it in its Wait instead.

  /// Shortens the longest values until the encoding has at most this size, as far as possible.
  void abridge(std::size_t bytes_max);
  static auto fields(auto& self) {
    return std::tie(self.started, self.restarted, self.run, self.steps, self.is_abridged,
                    self.is_inferred, self.trace);
  }
};

/// Returns the outcome that the state of a finished workflow shows. A termination looks like a
/// refusal there.
WorkflowOutcome workflow_outcome_in(std::string_view state);

/// Derives Outcome::final_record for a library of 0.7.0 or earlier, from the last step of a
/// workflow and the state before it.
WorkflowRecord infer_final_record(std::string state, const Event& event, const Outcome& outcome);

}  // namespace ovid::entities
