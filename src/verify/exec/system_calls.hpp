#pragma once

// The system calls through which time, randomness and waiting enter a program. All others run as
// usual, without a stop; see blocking_calls.hpp for those that may block.

#include <vector>

#include <linux/filter.h>

#include "verify/exec/scheduler.hpp"

namespace ovid::exec {

/// After this many non-blocking polls that find nothing, each further poll puts the thread to
/// sleep.
inline constexpr int kIdlePollsMax = 100;

/// Returns the seccomp filter that stops a thread at each handled call.
std::vector<sock_filter> system_call_filter();
/// Decides when and how a thread resumes that has stopped at the entry of a system call.
void handle_system_call(Scheduler& scheduler, Thread& thread);
/// Ends the thread's wait, so that a pending signal can be delivered.
void interrupt_system_call(const Scheduler& scheduler, Thread& thread);

}  // namespace ovid::exec
