// LD_PRELOAD: the wall clock is a year ahead while the file "wrong-date" exists.

#include <cerrno>
#include <ctime>

#include <sys/syscall.h>
#include <unistd.h>

extern "C" int clock_gettime(clockid_t clock_id, timespec* tp) noexcept {
  constexpr std::time_t kYear = std::time_t{365} * 86'400;
  const int error = errno;
  const bool is_wrong = clock_id == CLOCK_REALTIME && access("wrong-date", F_OK) == 0;
  errno = error;
  const long result = syscall(SYS_clock_gettime, clock_id, tp);
  if (result == 0 && is_wrong) tp->tv_sec += kYear;
  return static_cast<int>(result);
}
