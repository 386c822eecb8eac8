#pragma once

// Notices a traced thread that does not reach its next stop. It counts CPU time and never switches
// threads, so a busy machine changes nothing in a run that it lets pass.

#include <cstdint>
#include <ctime>
#include <map>

#include "exec/child.hpp"
#include "exec/thread.hpp"

namespace ovid::exec {

/// While it lives, a signal interrupts this thread's waits every few milliseconds.
class Watchdog {
 public:
  explicit Watchdog(Child& child);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;

  /// After an interruption. Makes room in a full pipe, or throws ProgramError.
  void inspect(int thread, int process);

 private:
  Child& child_;
  timer_t timer_{};
  std::map<int, Nanoseconds> cpu_times_;  // by process, at its last inspection
  Nanoseconds cpu_time_ = 0;
  int blocked_ticks_ = 0;
};

}  // namespace ovid::exec
