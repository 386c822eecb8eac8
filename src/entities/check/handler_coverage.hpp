#pragma once

// Records which handlers and tasks of an application a test has run, so that a pass can name what
// it has not covered.

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "entities/application.hpp"

namespace ovid::entities {

struct HandlerCoverage {
  struct Ends {
    bool has_succeeded = false;
    std::string objection{};  ///< the first reason for a refusal, or the first error of a task

    static auto fields(auto& self) { return std::tie(self.has_succeeded, self.objection); }
  };
  /// These have an entry for all that has run, by "TYPE.METHOD" and by task, with stored names.
  std::map<std::string, Ends> handlers{};
  std::map<std::string, Ends> tasks{};

  static auto fields(auto& self) { return std::tie(self.handlers, self.tasks); }
  void note(const Event& event, const Outcome& outcome);
  /// Notes a result of a task's fake or of its body. Giving up is no such result.
  void note(const std::string& task, const TaskResult& result);
  void add(const HandlerCoverage& other);

  /// Returns one line for each kind of gap, without its end: what never ran, the methods that were
  /// always refused, and the tasks that never returned. `--strict` fails unless there is none.
  std::vector<std::string> gaps(const Schema& schema) const;
};

/// Returns the line of a summary that names the tasks whose bodies no test runs, or nothing.
std::string unchecked_tasks_line(const Schema& schema);

}  // namespace ovid::entities
