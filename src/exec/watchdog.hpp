#pragma once

// Detects a traced thread that never reaches its next stop. The watchdog measures CPU time and
// never switches threads, so the load of the machine cannot change the course of a run.

#include <cstdint>
#include <ctime>
#include <map>

#include "exec/child.hpp"
#include "exec/thread.hpp"

namespace ovid::exec {

/// While a Watchdog exists, a signal interrupts its creator's waitpid every few milliseconds.
class Watchdog {
 public:
  explicit Watchdog(Child& child);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;

  /// Examines the running thread after such an interruption. Drains a full output pipe, and throws
  /// ProgramError if the program has exceeded a limit.
  void inspect(int thread, int process);

 private:
  Child& child_;
  timer_t timer_{};
  std::map<int, Nanoseconds> cpu_times_;  // by process, at its last inspection
  Nanoseconds cpu_time_ = 0;
  int blocked_ticks_ = 0;
};

}  // namespace ovid::exec
