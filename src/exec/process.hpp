#pragma once

// Runs a program that reads and writes lines, in virtual or in real time. See
// docs/reference/programs.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "exec/child.hpp"
#include "ovid/base/time.hpp"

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
  /// Returns indented lines for a failure report: the end of the log, and refused system calls.
  std::string diagnosis() const;
  /// Names the refused system calls that may have mattered, or returns an empty string.
  std::string refusals() const;
  const Child& child() const { return *child_; }

 private:
  std::shared_ptr<Child> child_;
  std::shared_ptr<Scheduler> scheduler_;  // null in real time
  std::string log_end_;
  std::uint64_t runs_ = 0;
};

/// Returns why virtual time does not work on this machine, or an empty string if it does.
std::string virtual_time_obstacle();
/// Returns whether address space randomization cannot be disabled, as under Docker's default
/// seccomp profile.
bool randomizes_addresses();

}  // namespace ovid::exec
