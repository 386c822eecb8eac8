#pragma once

// A program in any language, which reads and writes lines, in virtual or in real time. See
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

/// Used and destroyed by the thread that has made it. Destroying it kills the program.
class Process {
 public:
  struct Output {
    std::vector<std::string> lines{};
    std::string log{};                         ///< its standard error
    std::optional<base::Duration> deadline{};  ///< in virtual time: when to run it again
    std::optional<ProgramError> failure{};     ///< then it must not run again
  };

  /// With a seed it runs in virtual time, and the same inputs at the same times give the same
  /// outputs. Throws ProgramError.
  Process(const Program& program, const std::string& directory, std::optional<std::uint64_t> seed);
  ~Process();

  /// Adds to its standard input. In virtual time, it then runs until all its threads wait. In real
  /// time, this returns at once with what it has written so far.
  Output run(base::Duration now, std::string_view input);
  /// Indented lines for the report of a failure: the end of its log, and refused system calls.
  std::string diagnosis() const;
  /// Names the system calls that were refused and may have mattered; usually empty.
  std::string refusals() const;
  const Child& child() const { return *child_; }

 private:
  std::shared_ptr<Child> child_;
  std::shared_ptr<Scheduler> scheduler_;  // null in real time
  std::string log_end_;
  std::uint64_t runs_ = 0;
};

/// Why this machine has no virtual time; empty if it has.
std::string virtual_time_obstacle();
/// Whether programs get other addresses in each run, as under Docker's default profile.
bool randomizes_addresses();

}  // namespace ovid::exec
