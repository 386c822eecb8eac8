#pragma once
// Ends a child's whole process group with its parent. PR_SET_PDEATHSIG reaches only the child.

#include <csignal>
#include <initializer_list>

#include <fcntl.h>
#include <sys/types.h>

namespace ovid::app {

/// Takes the ends of a pipe that only the parent keeps, and never uses. However the parent exits,
/// one end closes first, and the other then sends SIGKILL to the group.
inline void kill_group_when_closed(std::initializer_list<int> pipe_ends, pid_t group) {
  for (const int end : pipe_ends) {
    fcntl(end, F_SETOWN, -group);
    fcntl(end, F_SETSIG, SIGKILL);
    fcntl(end, F_SETFL, O_ASYNC);
  }
}

}  // namespace ovid::app
