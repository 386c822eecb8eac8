#pragma once

// The states of one worker process, without any I/O. Its owner reports what the process does, and
// sends it SIGKILL once it is in the state Killed.
//
//   Starting   has yet to answer `hello`, and is killed if that takes too long
//   Ready      takes requests
//   Closed     has closed its socket, and gets a moment to exit, because a signal would hide its
//              exit status
//   Killed     is still to be reaped
//   Ended      is gone
//
// A process passes through these states in this order, and may skip any between the first and the
// last.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "ovid/base/time.hpp"

namespace ovid::workers {

/// The time for a worker's start, unless that keeps the clients of a serving box waiting.
inline constexpr std::chrono::seconds kWorkerStartTimeout{60};

class Lifecycle {
 public:
  enum class Cause : std::uint8_t {
    Crash,         ///< It has exited, or has died of a bug or of a lack of memory.
    Interruption,  ///< It has got a signal such as SIGKILL or SIGSTOP, which a bug would not raise.
    Rejection,     ///< Its box has killed it for what it has done, or has not done in time.
    OtherCode,     ///< Its greeting had another protocol, version or hash than expected.
  };
  struct Ending {
    Cause cause = Cause::Rejection;
    std::string why{};  ///< completes a sentence about the worker
    /// After a timeout of its start or a signal, the same program may well start the next time.
    bool is_transient = false;

    bool operator==(const Ending&) const = default;
  };

  Lifecycle(base::Time now, base::Duration start_timeout)
      : started_(now), state_(Starting{start_timeout}) {}

  /// Reports a valid reply to `hello`.
  void greet();
  void close(base::Time now);
  /// Only the first reason counts, and none after the process has ended.
  void kill(Ending reason);
  /// The reason for which the process was killed, if there is one, replaces this one. `remark` is
  /// appended to either.
  void exit(Ending observed, std::string_view remark = {});
  /// Kills a process that is late. Call it at the deadline.
  void tick(base::Time now);
  base::Time deadline() const;

  base::Time started() const { return started_; }
  bool has_greeted() const { return has_greeted_; }
  bool is_ready() const { return std::holds_alternative<Ready>(state_); }
  /// Returns whether its socket is in use.
  bool is_open() const { return is_ready() || std::holds_alternative<Starting>(state_); }
  bool is_killed() const { return std::holds_alternative<Killed>(state_); }
  /// Returns null until the process is gone.
  const Ending* ending() const;

 private:
  struct Starting {
    base::Duration timeout;
  };
  struct Ready {};
  struct Closed {
    base::Time kill_at;
  };
  struct Killed {
    Ending reason;
  };
  struct Ended {
    Ending ending;
  };
  using State = std::variant<Starting, Ready, Closed, Killed, Ended>;

  /// All changes of the state go through here.
  void enter(State state);

  base::Time started_;
  State state_;
  bool has_greeted_ = false;
};

}  // namespace ovid::workers
