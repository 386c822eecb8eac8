#pragma once

// Anything besides the mesh and the master port that the loop serves, such as a gateway.

#include "ovid/base/time.hpp"

namespace ovid::net {

/// Registered with Loop::add, and called on the loop's thread.
class Source {
 public:
  struct Wait {
    int descriptor = -1;                 ///< polled for input, level-triggered; -1: none
    base::Time deadline = base::kNever;  ///< of the next turn; Time{} if work is left
  };
  struct Turn {
    base::Time now;
    bool readable = false;      ///< the descriptor
    bool accepts_input = true;  ///< false under backpressure: leave clients' requests unread
  };

  virtual ~Source() = default;
  /// Before each poll.
  virtual Wait wait(bool accepts_input) = 0;
  /// Inside every turn, after the messages of peers and before the timers.
  virtual void read(const Turn& turn) = 0;
  /// After every turn.
  virtual void flush(base::Time /*now*/) {}
};

}  // namespace ovid::net
