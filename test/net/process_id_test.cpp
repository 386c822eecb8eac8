// libzmq notices a fork by the process's id, so a remembered one must never reach a child.

#include "drivers/net/process_id.hpp"

#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace ovid::net {
namespace {

bool knows_itself() {
  return getpid() == static_cast<pid_t>(syscall(SYS_getpid));
}

/// Whether `knows` is true in a forked child.
template <typename Knows>
bool in_child(Knows knows) {
  const pid_t child = fork();
  if (child == 0) _exit(knows() ? 0 : 1);
  int status = -1;
  return waitpid(child, &status, 0) == child && status == 0;
}

TEST(ProcessId, IsThatOfTheProcessAlsoInItsChildren) {
  EXPECT_TRUE(knows_itself());
  remember_process_id();
  EXPECT_TRUE(knows_itself());
  EXPECT_TRUE(in_child(knows_itself));
  EXPECT_TRUE(in_child([] {
    return knows_itself() && in_child(knows_itself);  // and in theirs
  }));
  EXPECT_TRUE(knows_itself());
}

}  // namespace
}  // namespace ovid::net
