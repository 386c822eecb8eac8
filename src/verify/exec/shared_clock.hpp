#pragma once

// The virtual clock of a traced program, in shared memory, with a vDSO whose clock_gettime reads
// it. A ptrace stop at each reading would double the cost of Go programs.

#include <cstddef>
#include <cstdint>

#include "verify/exec/thread.hpp"

namespace ovid::exec {

class SharedClock {
 public:
  /// The mapping has one page for the vDSO, followed by one for the State.
  static constexpr std::size_t kBytes = 8192;
  /// Each reading advances the clock by this much, so that a busy wait for a deadline ends. .NET
  /// does not start until two consecutive readings differ by more than a microsecond.
  static constexpr Nanoseconds kTick = 1300;

  struct State {
    Nanoseconds now;
    std::int64_t readings_left;  ///< below 0, the vDSO makes the system call
  };

  /// Throws ProgramError.
  SharedClock();
  ~SharedClock();
  SharedClock(const SharedClock&) = delete;
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the offset counts States.
  State* operator->() const { return static_cast<State*>(memory_) + kBytes / 2 / sizeof(State); }
  int file() const { return file_; }

 private:
  const int file_;
  void* const memory_;
};

}  // namespace ovid::exec
