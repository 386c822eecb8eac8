#include "exec/watchdog.hpp"

#include <csignal>
#include <utility>

#include <fmt/format.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/words.hpp"

namespace ovid::exec {
namespace {

constexpr timespec kWatchdogTick{0, 5'000'000};
constexpr int kBlockedTicksMax = 1000;
constexpr Nanoseconds kCpuSecondsMax = 10;

int install_interrupting_signal() {
  const int number = SIGRTMIN + 3;
  struct sigaction action {};
  action.sa_handler = [](int) {};
  sigaction(number, &action, nullptr);
  sigaddset(&action.sa_mask, number);
  pthread_sigmask(SIG_UNBLOCK, &action.sa_mask, nullptr);
  return number;
}

}  // namespace

Watchdog::Watchdog(Child& child) : child_(child) {
  thread_local const int number = install_interrupting_signal();
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = number;
  event._sigev_un._tid = static_cast<int>(syscall(SYS_gettid));
  if (timer_create(CLOCK_MONOTONIC, &event, &timer_) != 0)
    throw ProgramError("cannot be watched, because timer_create fails");
  const itimerspec period{kWatchdogTick, kWatchdogTick};
  timer_settime(timer_, 0, &period, nullptr);
}

Watchdog::~Watchdog() {
  timer_delete(timer_);
}

void Watchdog::inspect(int thread, int process) {
  check_memory(process);
  clockid_t clock = 0;
  timespec time{};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0) return;
  const Nanoseconds used = time.tv_sec * 1'000'000'000 + time.tv_nsec;
  const Nanoseconds added =
      used - std::exchange(cpu_times_.try_emplace(process, used).first->second, used);
  if ((cpu_time_ += added) > kCpuSecondsMax * 1'000'000'000) {
    child_.drain();
    throw limit_error(
        fmt::format("has computed for {} s without waiting; is there an endless loop? A thread "
                    "that spins on purpose needs a sleep, or --real-time",
                    kCpuSecondsMax));
  }
  const std::string state = proc_file(thread, fmt::format("task/{}/stat", thread));
  // Only a sleeping thread's pipes are drained: a running one could observe the timing.
  const bool is_blocked = state.find(") S ") != std::string::npos && child_.drain() == 0;
  blocked_ticks_ = is_blocked && added == 0 ? blocked_ticks_ + 1 : 0;
  if (blocked_ticks_ > kBlockedTicksMax)
    throw limit_error(fmt::format(
        "is blocked in system call {}, which virtual time cannot simulate; try --real-time",
        base::halves_of(proc_file(thread, "syscall"), ' ').first));
}

}  // namespace ovid::exec
