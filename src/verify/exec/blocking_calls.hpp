#pragma once

// Some system calls can block although they are not emulated: a write to a full pipe, the opening
// of a named pipe, a file lock. When the watchdog finds a thread asleep in one, the scheduler
// interrupts it. The thread then enters the call again, this time with a ptrace stop at its end,
// and sleeps in the kernel while other threads run. Runs stay deterministic, because after each
// stop of any thread the scheduler waits until the call has either ended or blocked again.

#include <optional>

#include "verify/exec/thread.hpp"

namespace ovid::exec {

bool is_blocking_call(long number);
/// Takes a thread whose registers are those of a stop for SIGSTOP. If the signal has interrupted a
/// blocking call, the thread executes the rest of it in Wait::Kernel.
void reenter_call(Thread& thread);
/// Returns when a thread in Wait::Kernel is asleep or runnable. `reported` is the status of its
/// latest stop, if waitpid has already returned that.
void follow_call(Thread& thread, std::optional<int> reported);

}  // namespace ovid::exec
