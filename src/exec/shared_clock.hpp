#pragma once

// A program's clock, in memory that it shares with us, and a vDSO whose clock_gettime reads that.
// Stopping at each reading instead would double the cost of Go programs.

#include <cstddef>
#include <cstdint>

#include "exec/thread.hpp"

namespace ovid::exec {

class SharedClock {
 public:
  /// The vDSO, and then the State, on a page each.
  static constexpr std::size_t kBytes = 8192;
  /// What each reading adds, so that a loop that waits for a time ends.
  static constexpr Nanoseconds kTick = 1000;

  struct State {
    Nanoseconds now;
    std::int64_t readings_left;  ///< below 0, the vDSO makes the system call
  };

  /// Throws ProgramError.
  SharedClock();
  ~SharedClock();
  SharedClock(const SharedClock&) = delete;

  State* operator->() const { return static_cast<State*>(memory_) + kBytes / 2 / sizeof(State); }
  int file() const { return file_; }

 private:
  const int file_;
  void* const memory_;
};

}  // namespace ovid::exec
