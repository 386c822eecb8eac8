#pragma once

// The output of `ovid sim`, `ovid explore` and `ovid maelstrom test`: progress, findings, and the
// object of `--json`.

#include <chrono>
#include <string>

#include <nlohmann/json.hpp>

#include "app/commands/sim/interpreter.hpp"
#include "core/base/finding.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

class Stopwatch {
 public:
  double seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
  }

 private:
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

/// One line on the terminal, even if pytest captures the output. It is erased at the end.
class ProgressLine {
 public:
  /// If `logs`, it prints a line every 5 s where there is no terminal. That line begins with
  /// $OVID_PROGRESS_PREFIX, by which a calling program can tell it from an error.
  explicit ProgressLine(bool logs);
  ~ProgressLine();
  ProgressLine(const ProgressLine&) = delete;

  void show(const std::string& text);

 private:
  const bool logs_;
  const int terminal_;  // -1 if there is none
  Stopwatch since_shown_;
};

base::Finding no_replies_warning();

/// A process has at most one at a time.
class RunReport {
 public:
  /// With `as_json`, all that goes to standard output becomes the field "report", also what agents
  /// print. The interpreter may be null.
  RunReport(bool as_json, const Interpreter* interpreter);
  ~RunReport();
  RunReport(const RunReport&) = delete;

  /// Adds a finding to the object, without printing it.
  void add(const base::Finding& finding);
  /// Adds a warning to the object, and prints it.
  void warn(const base::Finding& warning);
  /// Warns of stale programs and unlisted checks, except in a worker.
  void warn_of_programs(const AgentKinds& kinds);
  /// For a failure without a counterexample. The subject may be empty. Returns the exit status.
  int fail(const std::string& subject, const std::string& problem);
  /// Prints the object, unless the status is that of a usage error. Returns the status.
  int finish(int status);
  /// Prints the object with this `result`, for a command that has other exit statuses.
  void finish_as(const char* result);
  /// Ends the run, or the worker, with this failure. On any thread.
  [[noreturn]] static void give_up(const std::string& problem);
  /// Sets the traceback of a worker's check in the latest run, which follows a violation.
  static void set_traceback(const std::string& text);

  nlohmann::json fields{{"warnings", nlohmann::json::array()},
                        {"findings", nlohmann::json::array()}};

 private:
  /// Restores standard output, and returns what was written to it.
  std::string end_capture();

  const Interpreter* interpreter_;
  std::string traceback_;
  int output_ = -1;  // the real standard output, while that is captured
};

}  // namespace ovid::app
