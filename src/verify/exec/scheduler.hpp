#pragma once

// Runs the threads of a program and of its children under ptrace, one at a time. A thread runs up
// to its next system call of system_calls.hpp, and then the seed decides which one continues. A
// change to a constant in either file changes the run of each seed.

#include <csignal>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ovid/base/time.hpp"
#include "verify/exec/descriptors.hpp"
#include "verify/exec/shared_clock.hpp"
#include "verify/exec/watchdog.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::exec {

/// Any member function may throw ProgramError.
class Scheduler {
 public:
  /// Each clock reading advances the program's clock. After this many, the reading thread blocks
  /// until the simulation has caught up.
  static constexpr std::int64_t kClockReadingsMax = 2000;

  Scheduler(const Program& program, const std::string& directory, std::uint64_t seed);

  /// Runs the program until all its threads are blocked, and returns their earliest deadline.
  std::optional<base::Duration> run(base::Duration now);
  bool has_race_detector() const;

  // The handlers in system_calls.cpp use the following members.
  /// Makes the kernel run `call`, which must not block, instead of the thread's own call, and
  /// returns its result.
  long run_instead(Thread& thread, const Call& call);
  /// Wakes all threads that wait for `reason`; most then retry their system call.
  void wake(Thread::Wait reason);
  /// Wakes up to `count` waiters of a futex, chosen by the seed, and returns their number.
  long wake_futex(int process, Word address, long count);
  /// Other processes may map a shared futex at another address, so this wakes all their threads
  /// that wait at the same offset within a page.
  void wake_shared_futex(int process, Word address);
  /// Interrupts the system calls of threads that have a deliverable signal pending.
  void wake_signalled();
  /// Returns whether the thread would run a handler for this signal now.
  static bool catches(const Thread& thread, int signal);
  /// Gives a signal that the thread's process has sent to itself the id that getpid returns.
  void virtualize_sender(const Thread& thread, siginfo_t& signal) const;
  /// Removes a process to which SIGKILL has been sent. The current thread must not belong to it.
  void reap_killed(int process);
  /// Wakes the threads of other processes that wait for descriptors. Writes to standard output and
  /// standard error are not traced, and those may be pipes to another process.
  void wake_other_processes(int process);
  /// These convert between a real process id and the deterministic one that getpid returns.
  /// real_id() returns any other id unchanged.
  int virtual_id(int process) const;
  int real_id(int id) const;
  /// Returns the thread with this real id, or null if the program has none.
  Thread* find(int id);

  SharedClock clock;
  sim::SeededRandom entropy;
  const std::shared_ptr<Child> child;
  Descriptors descriptors;
  std::set<std::string> refused;  ///< the names of unsupported calls
  std::uint64_t clock_waits = 0;  ///< the waits that kClockReadingsMax forced; Process resets it
  bool has_counted_processors = false;
  /// This epoll instance had no events, and nothing has happened since that would wake its waiters.
  struct {
    int process = 0;
    int descriptor = 0;
    Nanoseconds trusted_until = 0;
  } quiet_epoll;

 private:
  /// Unwinds the handling of a thread that has exited, or was replaced by an exec.
  struct ThreadEnded {};

  /// Returns the earliest deadline of a thread or a timer.
  Nanoseconds next_deadline() const;
  /// Lets virtual time pass while all threads wait. It does nothing if `time` has been reached.
  void advance_clock(Nanoseconds time);
  void check_idle() const;
  /// Returns the thread that runs next, or null if all are blocked beyond the horizon.
  Thread* pick();
  /// These write the program's input and read its output. They return whether that may have
  /// unblocked a thread.
  bool flush_input();
  bool drain();
  /// Follows the calls of all threads in Wait::Kernel, and returns whether one has ended.
  bool follow_calls();
  /// Runs the thread to its next stop, and handles that stop.
  void resume(Thread& thread);
  void handle_signal(Thread& thread, int signal, bool interrupts_call);
  /// Waits until the thread stops again, and returns the status of waitpid. Throws ThreadEnded.
  int await(int id, int process);
  /// Removes a thread that has exited, and wakes the threads that may be waiting for that.
  void reap(int id, int status);
  /// Starts to schedule the thread or process that `parent` has just created.
  void add_child(const Thread& parent);
  void prepare_image(int process);
  Word map_clock(Thread& thread);
  bool emulate_rdtsc(Thread& thread);

  sim::SeededRandom order_;
  const Nanoseconds origin_;        // the program's clock at simulated time 0
  const int first_virtual_id_;      // greater than any real process id
  std::list<Thread> threads_;       // oldest first, so that real ids decide nothing
  std::vector<int> processes_;      // oldest first, including those that have exited
  std::map<int, int> early_stops_;  // statuses that waitpid returned for other threads, by id
  int current_ = 0;
  Nanoseconds horizon_ = 0;  // later deadlines belong to a later run()
  int processor_ = -1;       // The supervisor is pinned to this one during run(), unless it is -1.
  Watchdog watchdog_;
};

}  // namespace ovid::exec
