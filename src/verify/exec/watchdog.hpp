#pragma once

// Detects a traced program that never becomes idle, and a thread that never reaches its next stop.
// The watchdog measures CPU time and never preempts a thread, so the load of the machine cannot
// change the course of a run.

#include <cstdint>
#include <ctime>
#include <map>
#include <optional>

#include "verify/exec/child.hpp"
#include "verify/exec/thread.hpp"

namespace ovid::exec {

/// Returns the letter by which /proc shows the state of a thread, or 'Z' if that is gone.
char state_of(int thread);

/// Any member function may throw ProgramError, if the program has exceeded a limit.
class Watchdog {
 public:
  /// While a Ticker exists, a signal interrupts its creator's waitpid every few milliseconds.
  class Ticker {
   public:
    Ticker();
    ~Ticker();
    Ticker(const Ticker&) = delete;

   private:
    timer_t timer_{};
  };

  explicit Watchdog(Child& child) : child_(child) {}

  /// Examines the running thread after a tick, and drains a full output pipe. Returns the number of
  /// the system call in which the thread is blocked, if it is.
  std::optional<long> inspect(int thread, int process);
  /// Charges a process for a ptrace stop, whose cost falls mostly on the supervisor.
  void count_stop(int process);
  /// Records that all threads have waited between these virtual times.
  void note_wait(Nanoseconds from, Nanoseconds to);
  /// Records the output of one run.
  void note_output(bool has_messages, std::size_t log_bytes);

 private:
  /// Adds the CPU time that the process has used since the last call, and returns it.
  Nanoseconds charge(int process);

  Child& child_;
  // The program becomes idle when its waits have made up for this estimate of its work, which
  // consists of its clock readings and stops.
  Nanoseconds backlog_ = 0;
  Nanoseconds last_wait_end_ = 0;
  // The following members cover the time since the program was last idle.
  std::map<int, Nanoseconds> cpu_times_;  // by process, when it was last charged
  Nanoseconds cpu_time_ = 0;
  Nanoseconds cpu_time_at_message_ = 0;
  std::uint64_t stops_ = 0;
  std::size_t log_bytes_ = 0;
  int blocked_ticks_ = 0;
};

}  // namespace ovid::exec
