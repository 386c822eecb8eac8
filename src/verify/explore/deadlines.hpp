#pragma once

// Tracks which of one agent's timers can be the next to fire, if each fires on time and messages
// arrive at any time. It is a difference bound matrix: D. Dill, "Timing Assumptions and
// Verification of Finite-State Concurrent Systems", 1989.

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "ovid/agent/event.hpp"
#include "ovid/base/time.hpp"

namespace ovid::explore {

class Deadlines {
 public:
  // A step calls these three for its event and its effects.
  void fire(agent::TimerId timer);
  void set(agent::TimerId timer, base::Duration min, base::Duration max);
  void cancel(agent::TimerId timer);
  /// Ends the step: any time may pass, up to the first deadline.
  void wait();

  bool may_fire(agent::TimerId timer) const;
  /// Returns bytes that are equal only if the timers can fire in the same orders. `timers` must
  /// list all pending timers.
  std::string comparable_state(std::span<const agent::TimerId> timers) const;

 private:
  std::size_t position_of(agent::TimerId timer) const;

  std::vector<agent::TimerId> timers_;
  // after_[i][j] is the most by which instant i can lie after instant j. Instant 0 is now, and the
  // deadlines of timers_ follow. Every bound is tight.
  std::vector<std::vector<base::Duration>> after_{{base::Duration()}};
};

}  // namespace ovid::explore
