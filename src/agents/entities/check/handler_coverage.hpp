#pragma once

// Records which handlers and tasks of an application a test has run, so that a pass can name what
// it has not covered.

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "agents/entities/application.hpp"
#include "agents/entities/story.hpp"

namespace ovid::entities {

/// Counts the handlers of one or more applications. Tasks are not among them.
struct HandlerCount {
  std::size_t all = 0;
  std::size_t ineffective = 0;  ///< Those that never ran, or were always refused.

  /// Adds the count to the first line of a pass, unless all have taken effect. If most have not, it
  /// comes before the verdict.
  std::string added_to(const std::string& verdict) const;
};

struct HandlerCoverage {
  struct Ends {
    bool has_succeeded = false;
    std::string objection{};  ///< the first reason for a refusal, or the first error of a task

    static auto fields(auto& self) { return std::tie(self.has_succeeded, self.objection); }
  };
  /// An entry for all that has run, by "TYPE.METHOD" and by task, with stored names.
  std::map<std::string, Ends> handlers{};
  std::map<std::string, Ends> tasks{};
  /// For each method whose parameters have rejected an invented call, this has one reason.
  std::map<std::string, std::string> rejections{};
  std::set<std::string> awaits{};     ///< those of Schema::awaits that a run has reached
  std::set<std::string> cancelled{};  ///< the types of which a client has cancelled a workflow
  StoryCoverage story{};
  bool has_long_timer = false;  ///< A timer or a timeout was too long to fire in a simulation.

  static auto fields(auto& self) {
    return std::tie(self.handlers, self.tasks, self.rejections, self.awaits, self.cancelled,
                    self.story, self.has_long_timer);
  }
  void note(const Schema& schema, const Event& event, const Outcome& outcome);
  void note_rejection(const Event& invented, const std::string& reason);
  /// Notes a result of a task's fake or of its body. Giving up is no such result.
  void note(const std::string& task, const TaskResult& result);
  void add(const HandlerCoverage& other);

  /// Returns one line for each kind of gap, without its end: what never ran, the methods that were
  /// always refused, and the tasks that never returned. `--strict` fails unless there is none.
  std::vector<std::string> gaps(const Schema& schema) const;
  /// After a long timer, treats the code that may depend on it as covered, and returns its names.
  std::vector<std::string> excuse_long_timers(const Schema& schema);
  /// Returns such a line for the awaits that no run has reached, or nothing.
  std::string unreached_awaits(const Schema& schema) const;
  /// Returns the names of the workflows that no client has cancelled.
  std::vector<std::string> uncancelled_workflows(const Schema& schema) const;
  /// Returns the failure of a test in which a public method has rejected all invented arguments, or
  /// nothing.
  std::string rejection_text(const Schema& schema) const;
  /// Adds the handlers of this application to `count`.
  void count_handlers(const Schema& schema, HandlerCount& count) const;
  /// Returns whether a public method of the author's has run.
  bool has_run_a_call(const Schema& schema) const;
};

/// Returns the line of a summary that names the tasks whose bodies no test runs, or nothing.
std::string unchecked_tasks_line(const Schema& schema);

}  // namespace ovid::entities
