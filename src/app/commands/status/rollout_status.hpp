#pragma once

// `ovid status --baseline` and `--rollout`: reads and prints what runtime/operator/rollout.hpp
// decides.

#include <string>

#include "app/commands/status/status_report.hpp"
#include "runtime/operator/rollout.hpp"

namespace ovid::app {

/// Returns an empty string if the options of a baseline and a rollout fit together.
std::string rollout_usage_error(const OperatorOptions& options);

/// Returns the field `baseline` of `ovid status --json`.
StatusJson baseline_json(const Baseline& baseline);
/// Reads the baseline, and starts the time of --wait. Throws base::CannotStart.
RolloutWatch::Goal watch_goal(const GridClient& grid, const OperatorOptions& options);

/// Loads the code of the service file, prints the answer to --rollout, and returns the exit status.
int answer_rollout(GridClient& grid, const OperatorOptions& options);

}  // namespace ovid::app
