#pragma once

// What `ovid explore` prints and saves of a schedule.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "app/commands/explore/explore_command.hpp"
#include "app/commands/sim/report.hpp"
#include "verify/explore/walk.hpp"

namespace ovid::app {

/// Prints a violation with its trace, and saves its schedule and its recording. `subject` is what
/// violates an invariant, and `origin` says how the schedule was found.
void report_violation(const ExploreOptions& options, const explore::Model& model,
                      const explore::Trial& failure, const std::string& subject,
                      const std::string& origin, RunReport& report);

/// Repeats the trial with a trace, and settles only as long as a violation needs.
std::unique_ptr<explore::Execution> traced_execution(const explore::Model& model,
                                                     const explore::Trial& trial);

/// Returns the events for a diagram, in which entities take the place of their application.
std::vector<observe::AgentEvent> drawn_events(const explore::Execution& execution);

enum class ReplayVerdict : std::uint8_t {
  Violates,
  Holds,
  /// No check has failed, but steps were skipped or replaced, or an application has steps left.
  Inconclusive,
};

/// Runs a saved schedule and prints its trace.
ReplayVerdict replay_schedule(const ExploreOptions& options, const explore::Model& model,
                              const explore::Schedule& schedule, RunReport& report);

/// Shrinks and saves the examples of the `sometimes` checks. Returns lines for the summary.
std::string save_examples(const ExploreOptions& options, const explore::Model& model,
                          const explore::Coverage& coverage, RunReport& report);

/// Lines for the summary.
std::string describe_checks(const explore::Model& model);
/// Returns lines for the summary that say what the walks of each default workload have drawn.
std::string describe_walked_values(const explore::Model& model);
/// Returns why the invented calls cannot test an application; empty if they can.
std::string rejected_workload(const explore::Model& model, const explore::Coverage& coverage);
/// Counts the handlers of the applications' current code.
entities::HandlerCount count_handlers(const explore::Model& model,
                                      const explore::Coverage& coverage);
/// Returns the lines, without their ends, that name what the applications have not run.
std::vector<std::string> coverage_gaps(const explore::Model& model,
                                       const explore::Coverage& coverage);

}  // namespace ovid::app
