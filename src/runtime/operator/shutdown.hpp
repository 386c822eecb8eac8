#pragma once

// Shutdown leads a box from the signal that ends it to its exit. A real box and a simulated one
// drive the same machine. See docs/internals/replication-protocol.md.

#include <chrono>
#include <cstdint>
#include <string>

#include "ovid/base/time.hpp"

namespace ovid::app {

/// The process of a box owns it, and uses it on the loop's thread.
class Shutdown {
 public:
  /// Sockets discard what they have not sent when they close.
  static constexpr base::Duration kExitDelay = std::chrono::milliseconds(20);
  /// After Ctrl-C, a box of `ovid grid` gets a signal from the terminal and one from its parent.
  static constexpr base::Duration kRepeatedSignalDelay = std::chrono::seconds(1);

  /// The machine passes through all states in this order, perhaps several in one turn.
  enum class State : std::uint8_t {
    Serving,      ///< This lasts until the first turn after a signal.
    Draining,     ///< The box finishes its running tasks, and still serves requests.
    HandingOver,  ///< Other boxes take over what it leads, and open calls get their results.
    Delivering,   ///< The results travel to the clients.
    Stopped,
  };

  class Host {
   public:
    virtual ~Host() = default;
    /// The box announces that it is about to stop. This call precedes all others.
    virtual void begin_drain() = 0;
    /// This is called in each turn until it returns true; see cluster::Supervisor::drain.
    virtual bool drain() = 0;
    /// The box accepts no more requests; see cluster::Supervisor::shut_down.
    virtual void begin_handover() = 0;
    /// Its first true result ends the handover; see cluster::Supervisor::may_exit.
    virtual bool may_exit() const = 0;
    /// Returns whether a client is still receiving replies. It is polled from the handover on,
    /// because the gateways detect a stalled client by comparing polls.
    virtual bool is_delivering(base::Time now) = 0;
    /// The gateways stop refusing new requests, which would keep them delivering. This is repeated.
    virtual void stop_reading() = 0;
    virtual void log(const std::string& text) = 0;
    /// The process exits after this turn. No other call follows.
    virtual void stop() = 0;
  };

  /// The machine borrows the host.
  explicit Shutdown(Host& host) : host_(host) {}

  /// Records a signal that ends the box. Returns true if the box should exit at once, because an
  /// earlier signal has had no effect in time.
  bool signal(base::Time now);
  /// Call it inside each turn, before the supervisor does the turn's work.
  void begin_turn(base::Time now);
  /// Call it after that work.
  void end_turn(base::Time now);

  State state() const { return state_; }
  bool is_signalled() const { return signalled_at_ != base::kNever; }
  bool accepts_requests() const { return state_ <= State::Draining; }
  /// The machine needs a turn at this time, which may be past.
  base::Time deadline() const { return poll_at_; }

 private:
  void enter(State next);
  bool is_overdue(base::Time now) const { return now > signalled_at_ + kRepeatedSignalDelay; }

  Host& host_;
  State state_ = State::Serving;
  base::Time signalled_at_ = base::kNever;  // The time of the first signal.
  base::Time poll_at_ = base::kNever;       // A time only in HandingOver and Delivering.
  base::Time exit_at_ = base::kNever;       // From Delivering on, this is the earliest exit.
  bool has_logged_drain_ = false;
};

}  // namespace ovid::app
