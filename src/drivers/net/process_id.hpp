#pragma once
// libzmq asks for the process's id before it wakes a thread and before it looks for a message, to
// notice a fork: nine system calls for each hop of a message, 0.4 us each where the kernel guards
// against speculative execution. So programs that contain this file have a getpid() of their own,
// which remembers the answer. With it, a request and its answer take 6 to 8 % less time.

namespace ovid::net {

/// From now on, getpid() asks the kernel only once in each process; before, it does so each time.
/// Forked children get their own id: the kernel clears for them what was remembered (madvise(2),
/// MADV_WIPEONFORK). Without memory for it, nothing changes. Any thread.
void remember_process_id();

}  // namespace ovid::net
