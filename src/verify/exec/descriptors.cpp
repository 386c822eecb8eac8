#include "verify/exec/descriptors.hpp"

#include <algorithm>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "core/base/check.hpp"

namespace ovid::exec {
namespace {

struct stat status_of_descriptor(int descriptor) {
  struct stat status {};
  base::check(fstat(descriptor, &status) == 0, "the supervisor's pipes are open");
  return status;
}

}  // namespace

TimerFile::TimerFile() : inode_(status_of_descriptor(pipe_.writer).st_ino) {}

std::string TimerFile::path() const {
  base::check(pipe_.reader >= 0, "a timer is opened before it is handed over");
  return fmt::format("/proc/{}/fd/{}", getpid(), pipe_.reader);
}

void TimerFile::hand_over() {
  close(std::exchange(pipe_.reader, -1));
}

bool TimerFile::is_closed() const {
  pollfd writer{pipe_.writer, 0, 0};
  return poll(&writer, 1, 0) > 0;
}

void TimerFile::set(Nanoseconds deadline, Nanoseconds interval) {
  base::check(deadline >= 0 && interval >= 0, "a timer's times are not negative");
  deadline_ = deadline;
  interval_ = interval;
  set_readable(false);
}

Nanoseconds TimerFile::remaining(Nanoseconds now) const {
  if (deadline_ > now) return deadline_ == kForever ? 0 : deadline_ - now;
  return interval_ == 0 ? 0 : interval_ - (now - deadline_) % interval_;
}

std::uint64_t TimerFile::take_expirations(Nanoseconds now) {
  if (deadline_ > now) return 0;
  const Nanoseconds count = interval_ == 0 ? 1 : 1 + (now - deadline_) / interval_;
  set(interval_ == 0 ? kForever : now + remaining(now), interval_);
  return static_cast<std::uint64_t>(count);
}

void TimerFile::set_readable(bool is_readable) {
  if (std::exchange(is_readable_, is_readable) == is_readable) return;
  // A permanent reader would hide that the program has closed the timer.
  const int both =
      open(fmt::format("/proc/self/fd/{}", pipe_.writer).c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
  if (both < 0) throw ProgramError("has a timerfd that cannot be simulated; try --real-time");
  char byte = 0;
  [[maybe_unused]] const ssize_t count = is_readable ? write(both, &byte, 1) : read(both, &byte, 1);
  close(both);
}

Descriptors::Descriptors(int input)
    : input_inode_(status_of_descriptor(input).st_ino),
      pipe_device_(status_of_descriptor(input).st_dev) {}

Descriptors::Entry Descriptors::find(const Thread& thread, int descriptor) {
  const std::pair key(thread.process, descriptor);
  if (const auto found = cache_.find(key); found != cache_.end()) return found->second;
  struct stat file {};
  if (stat(fmt::format("/proc/{}/fd/{}", thread.id, descriptor).c_str(), &file) != 0) return {};
  if (S_ISREG(file.st_mode) && file.st_size == 0) return {Kind::Other};  // It may grow.
  Entry entry{S_ISREG(file.st_mode)                              ? Kind::File
              : S_ISFIFO(file.st_mode) || S_ISSOCK(file.st_mode) ? Kind::Pipe
                                                                 : Kind::Other};
  if (S_ISCHR(file.st_mode) && (file.st_rdev == makedev(1, 8) || file.st_rdev == makedev(1, 9)))
    entry = {Kind::Random};
  if (file.st_dev == pipe_device_) {
    const auto timer = std::ranges::find(timers_, file.st_ino, &TimerFile::inode);
    if (timer != timers_.end()) entry = {Kind::Timer, &*timer};
    if (file.st_ino == input_inode_) entry = {Kind::Input};
  }
  return cache_[key] = entry;
}

TimerFile& Descriptors::add_timer() {
  forget();
  timers_.remove_if([](const TimerFile& each) { return each.is_closed(); });
  return timers_.emplace_back();
}

Nanoseconds Descriptors::next_timer_event() const {
  Nanoseconds first = kForever;
  for (const TimerFile& each : timers_) first = std::min(first, each.next_event());
  return first;
}

void Descriptors::fire_timers(Nanoseconds now) {
  for (TimerFile& each : timers_)
    if (each.next_event() <= now) each.set_readable(true);
}

}  // namespace ovid::exec
