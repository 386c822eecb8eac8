// LD_PRELOAD: the wall clock is a year ahead while the file "wrong-date" exists. It is always
// shifted by $OVID_DATE_SHIFT seconds, if that is set. The monotonic clock is ahead by one second
// for each byte of the file "skipped-seconds".

#include <cerrno>
#include <cstdlib>
#include <ctime>

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

extern "C" int clock_gettime(clockid_t clock_id, timespec* tp) noexcept {
  constexpr std::time_t kYear = std::time_t{365} * 86'400;
  const int error = errno;
  const bool is_wrong = clock_id == CLOCK_REALTIME && access("wrong-date", F_OK) == 0;
  const char* shift = clock_id == CLOCK_REALTIME ? secure_getenv("OVID_DATE_SHIFT") : nullptr;
  const std::time_t shift_seconds = shift != nullptr ? std::strtol(shift, nullptr, 10) : 0;
  struct stat skipped {};
  if (clock_id == CLOCK_MONOTONIC) stat("skipped-seconds", &skipped);
  errno = error;
  const long result = syscall(SYS_clock_gettime, clock_id, tp);
  if (result == 0) tp->tv_sec += shift_seconds + (is_wrong ? kYear : 0) + skipped.st_size;
  return static_cast<int>(result);
}
