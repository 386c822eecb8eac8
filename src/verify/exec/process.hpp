#pragma once

// Runs a program that reads and writes lines, in virtual or in real time. See
// docs/reference/maelstrom.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/base/time.hpp"
#include "verify/exec/child.hpp"
#include "verify/exec/race_detector.hpp"

namespace ovid::exec {

class Scheduler;

/// Only the thread that created a Process may use and destroy it. Destruction kills the program.
class Process {
 public:
  struct Output {
    std::vector<std::string> lines{};
    std::string log{};                         ///< its standard error
    std::optional<base::Duration> deadline{};  ///< in virtual time: when to run it again
    std::optional<ProgramError> failure{};     ///< If set, run() must not be called again.
  };

  /// With a seed, the program runs in virtual time, and the same inputs at the same times give the
  /// same outputs. Throws ProgramError.
  Process(const Program& program, const std::string& directory, std::optional<std::uint64_t> seed);
  ~Process();

  /// Appends to the program's standard input. In virtual time, the program then runs until all its
  /// threads are blocked. In real time, this returns at once with its output so far.
  Output run(base::Duration now, std::string_view input);
  /// Returns indented lines for a failure report: possible causes and the end of the log, or the
  /// report of a race detector.
  std::string diagnosis() const;
  /// Names the refused system calls that may have mattered, or returns an empty string.
  std::string refusals() const;
  /// Returns whether the program runs in virtual time, has written a message, and was built with a
  /// race detector.
  bool has_race_detector() const { return has_race_detector_; }
  const Child& child() const { return *child_; }

 private:
  /// Keeps what diagnosis() needs of the log, and sets the failure that the log shows, if any.
  void examine_log(Output& output);
  std::string possible_causes() const;

  const Program program_;
  std::shared_ptr<Child> child_;
  std::shared_ptr<Scheduler> scheduler_;  // null in real time
  std::string log_end_;
  RaceReport race_report_;
  std::uint64_t runs_ = 0;
  bool has_written_ = false;
  bool has_failed_ = false;
  bool has_race_detector_ = false;
};

/// Returns why virtual time does not work on this machine, or an empty string if it does.
std::string virtual_time_obstacle();
/// Returns whether address space randomization cannot be disabled, as under Docker's default
/// seccomp profile.
bool randomizes_addresses();

}  // namespace ovid::exec
