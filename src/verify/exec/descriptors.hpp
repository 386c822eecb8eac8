#pragma once

// What the file descriptors of a traced program refer to, including its emulated timerfds.

#include <cstdint>
#include <list>
#include <map>
#include <utility>

#include <sys/types.h>

#include "verify/exec/child.hpp"
#include "verify/exec/thread.hpp"

namespace ovid::exec {

/// A timerfd in virtual time. The program holds the reading end of a pipe instead, so that its
/// polls need no emulation. That pipe has one byte while the timer has unread expirations.
class TimerFile {
 public:
  /// Throws ProgramError.
  TimerFile();

  /// Returns the path at which the program opens its end. It is valid until hand_over().
  std::string path() const;
  void hand_over();
  bool is_closed() const;
  ino_t inode() const { return inode_; }

  /// Discards unread expirations. A deadline of kForever disarms the timer.
  void set(Nanoseconds deadline, Nanoseconds interval);
  Nanoseconds interval() const { return interval_; }
  /// Returns the time until the next expiration, or 0 if there is none.
  Nanoseconds remaining(Nanoseconds now) const;
  /// Returns the number of unread expirations, and resets it.
  std::uint64_t take_expirations(Nanoseconds now);
  /// Returns when the descriptor must become readable, or kForever if it already is.
  Nanoseconds next_event() const { return is_readable_ ? kForever : deadline_; }
  void set_readable(bool is_readable);

 private:
  Child::Pipe pipe_;
  ino_t inode_ = 0;
  Nanoseconds deadline_ = kForever;  // of the first expiration that the program has not read
  Nanoseconds interval_ = 0;
  bool is_readable_ = false;
};

class Descriptors {
 public:
  /// A File is regular and not empty, unlike those in /proc. A Pipe may also be a socket.
  enum class Kind : std::uint8_t { Invalid, File, Input, Random, Timer, Pipe, Other };

  /// `input` is the reading end of the program's standard input.
  explicit Descriptors(int input);

  /// The result is cached, so forget() must be called before any descriptor is closed or replaced.
  Kind kind(const Thread& thread, int descriptor) { return find(thread, descriptor).kind; }
  void forget() { cache_.clear(); }

  TimerFile& add_timer();
  /// Returns null if the descriptor is no timer.
  TimerFile* timer(const Thread& thread, int descriptor) { return find(thread, descriptor).timer; }
  /// Returns when the next timer becomes readable.
  Nanoseconds next_timer_event() const;
  /// Makes the timers readable that have expired by `now`.
  void fire_timers(Nanoseconds now);

  bool is_input_in_epoll = false;  ///< The program has added its input to an epoll instance.

 private:
  struct Entry {
    Kind kind = Kind::Invalid;
    TimerFile* timer = nullptr;
  };

  Entry find(const Thread& thread, int descriptor);

  const ino_t input_inode_;
  const dev_t pipe_device_;
  std::map<std::pair<int, int>, Entry> cache_;  // by process and descriptor
  std::list<TimerFile> timers_;
};

}  // namespace ovid::exec
