#pragma once

// Runs the threads of a program and of its children under ptrace, one at a time. A thread runs up
// to its next system call of system_calls.hpp, and then the seed decides which one continues. A
// change to a constant in either file changes the run of each seed.

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "exec/shared_clock.hpp"
#include "exec/watchdog.hpp"
#include "ovid/base/time.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::exec {

/// Its members throw ProgramError.
class Scheduler {
 public:
  /// So many readings of the clock make a thread wait until that time has come.
  static constexpr std::int64_t kClockReadingsMax = 2000;

  Scheduler(const Program& program, const std::string& directory, std::uint64_t seed);

  /// Runs until all threads wait. Returns the first of their deadlines.
  std::optional<base::Duration> run(base::Duration now);

  // For system calls.
  /// Lets the kernel run this call, which must not block, in the place of the thread's own.
  long run_instead(Thread& thread, const Call& call);
  /// Changes the call that the kernel will run.
  static void replace_call(const Thread& thread, const Call& call);
  /// Lets those with this reason check again.
  void wake(Thread::Wait reason);
  long wake_futex(int process, Word address, long count);
  /// Other processes may map it elsewhere, so this wakes all that wait at the same offset in a
  /// page.
  void wake_shared_futex(int process, Word address);
  void wake_signalled();
  /// Writes to descriptors 1 and 2 do not stop, and those may be pipes to another process.
  void wake_other_processes(int process);
  /// What getpid returns, and the reverse. Real ids stay as they are.
  int virtual_id(int process) const;
  int real_id(int id) const;
  /// Null unless it belongs to the program.
  Thread* find(int id);

  SharedClock clock;
  sim::SeededRandom entropy;
  std::shared_ptr<Child> child;
  std::set<std::string> refused;  ///< system calls
  std::uint64_t clock_waits = 0;  ///< after kClockReadingsMax; the owner resets it

 private:
  /// Unwinds the handling of a thread that has exited, or was replaced by an exec.
  struct Gone {};

  Thread* pick();
  /// These return whether a thread may be able to continue.
  bool feed();
  bool drain();
  void resume(Thread& thread);
  /// Returns the status of its next stop.
  int await(int id, int process);
  void bury(int id, int status);
  void adopt(const Thread& parent);
  void prepare_image(int process);
  Word map_clock(Thread& thread);
  bool emulate_rdtsc(Thread& thread);

  sim::SeededRandom order_;
  const Nanoseconds origin_;    // the clock at time 0
  const int first_virtual_id_;  // above all real ones
  std::list<Thread> threads_;   // oldest first, so that real ids decide nothing
  std::vector<int> processes_;  // likewise, with those that have exited
  std::set<int> newborn_;       // stopped before their parents have reported them
  int current_ = 0;
  Nanoseconds horizon_ = 0;  // later deadlines belong to a later run()
  Watchdog* watchdog_ = nullptr;
};

}  // namespace ovid::exec
