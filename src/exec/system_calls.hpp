#pragma once

// The system calls through which time, randomness and waiting enter a program. All others run as
// usual, without a stop.

#include <vector>

#include <linux/filter.h>

#include "exec/scheduler.hpp"

namespace ovid::exec {

/// After so many polls that neither wait nor find anything, each further one sleeps.
inline constexpr int kIdlePollsMax = 100;

/// For seccomp.
std::vector<sock_filter> system_call_filter();
/// The thread has stopped at the entry of its call. This decides when and how it continues.
void handle_system_call(Scheduler& scheduler, Thread& thread);
/// Ends its wait, so that it can take a signal.
void interrupt_system_call(const Scheduler& scheduler, Thread& thread);

}  // namespace ovid::exec
