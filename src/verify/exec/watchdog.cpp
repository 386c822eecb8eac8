#include "verify/exec/watchdog.hpp"

#include <csignal>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/check.hpp"

namespace ovid::exec {
namespace {

constexpr timespec kWatchdogTick{0, 5'000'000};
constexpr int kBlockedTicksMax = 1000;
constexpr Nanoseconds kSilentCpuSecondsMax = 10;
/// A program may busy-wait in one thread and still answer, so messages earn it this longer limit.
constexpr Nanoseconds kCpuSecondsMax = 30;
constexpr std::size_t kBusyLogMibMax = 64;
/// A wait makes up for this many times as much work.
constexpr Nanoseconds kWaitWeight = 10;
constexpr Nanoseconds kStopCost = 20'000;
constexpr std::uint64_t kStopsPerCharge = 32;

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

char state_of(int thread) {
  const std::string status = proc_file(thread, fmt::format("task/{}/stat", thread));
  const std::size_t name_end = status.rfind(") ");
  return name_end == std::string::npos ? 'Z' : status[name_end + 2];
}

Watchdog::Ticker::Ticker() {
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

Watchdog::Ticker::~Ticker() {
  timer_delete(timer_);
}

Nanoseconds Watchdog::charge(int process) {
  clockid_t clock = 0;
  timespec time{};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0) return 0;
  const Nanoseconds used = time.tv_sec * 1'000'000'000 + time.tv_nsec;
  const Nanoseconds added =
      used - std::exchange(cpu_times_.try_emplace(process, used).first->second, used);
  cpu_time_ += added;
  const bool is_silent = cpu_time_ - cpu_time_at_message_ > kSilentCpuSecondsMax * 1'000'000'000;
  if (!is_silent && cpu_time_ <= kCpuSecondsMax * 1'000'000'000) return added;
  child_.drain();
  throw limit_error(
      fmt::format("has computed for {} s without waiting; is there an endless loop? A thread that "
                  "spins on purpose needs a sleep of 1 ms, or --real-time",
                  is_silent ? kSilentCpuSecondsMax : kCpuSecondsMax));
}

void Watchdog::count_stop(int process) {
  cpu_time_ += kStopCost;
  backlog_ += kStopCost;
  if (++stops_ % kStopsPerCharge == 0) charge(process);
}

void Watchdog::note_wait(Nanoseconds from, Nanoseconds to) {
  base::check(from < to, "a wait takes time");
  backlog_ += from - std::exchange(last_wait_end_, to);
  if (to - from < backlog_ / kWaitWeight) {
    backlog_ -= (to - from) * kWaitWeight;
    return;
  }
  cpu_times_.clear();
  backlog_ = cpu_time_ = cpu_time_at_message_ = 0;
  stops_ = log_bytes_ = 0;
  blocked_ticks_ = 0;
}

void Watchdog::note_output(bool has_messages, std::size_t log_bytes) {
  if (has_messages) cpu_time_at_message_ = cpu_time_;
  if ((log_bytes_ += log_bytes) > kBusyLogMibMax << 20)
    throw limit_error(fmt::format(
        "logged more than {} MiB without waiting; is there an endless loop?", kBusyLogMibMax));
}

std::optional<long> Watchdog::inspect(int thread, int process) {
  check_memory(process);
  const bool has_run = charge(process) > 0;
  // Only a sleeping thread's pipes are drained: a running one could observe the timing.
  const bool is_blocked = state_of(thread) == 'S' && child_.drain() == 0;
  blocked_ticks_ = is_blocked && !has_run ? blocked_ticks_ + 1 : 0;
  if (!is_blocked) return std::nullopt;
  const long call = std::strtol(proc_file(thread, "syscall").c_str(), nullptr, 10);
  if (blocked_ticks_ > kBlockedTicksMax)
    throw limit_error(fmt::format(
        "is blocked in system call {}, which virtual time cannot simulate; try --real-time", call));
  return call;
}

}  // namespace ovid::exec
