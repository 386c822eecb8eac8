#pragma once

// What `ovid explore` prints and saves of a schedule.

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "app/commands/explore/explore_options.hpp"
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

struct Replayed {
  bool has_violation = false;
  /// No step was skipped or replaced, no reply has changed, and no application has steps left.
  bool is_conclusive = false;
  std::size_t unchanged_steps = 0;  ///< those before the first such difference
};

/// Runs a saved schedule and prints its trace. With --strict, the caller announces a pass.
Replayed replay_schedule(const ExploreOptions& options, const explore::Model& model,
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
/// Returns lines for the summary that name the calls of stories that were always refused.
std::string refused_story_calls(const explore::Coverage& coverage);
/// Returns lines for the summary that name the workflows which a story has never cancelled.
std::string uncancelled_workflows(const explore::Model& model, const explore::Coverage& coverage);
/// Returns the lines, without their ends, that name what the applications have not run.
std::vector<std::string> coverage_gaps(const explore::Model& model,
                                       const explore::Coverage& coverage);

}  // namespace ovid::app
