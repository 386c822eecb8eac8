#pragma once

// A keyed agent that has more due work than fits in a step sets its timer without a delay. That
// timer fires only after the step's commit and a round of clock readings. Meanwhile the leader
// *continues* the step: it fires the timer in its uncommitted machine, without a new timestamp.
//
// No deadline ends early through that. A continuation is no new input, and it follows only a fresh
// timestamp, so all that it can know of had arrived before the clocks were read. It also begins
// no later after that timestamp than a step of the same batch could. So the leader keeps rounds
// under way during a burst, by proposing entries for the timer, most of which will be outdated.

#include <algorithm>
#include <chrono>
#include <optional>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

/// A pure value that a term owns. Each `state` is that of the leader's uncommitted machine.
class TimerBurst {
 public:
  void note_timestamp(base::Time now) { timestamp_at_ = now; }
  /// The step of a timer is complete.
  void note_fire(const MachineState& state, base::Time began, base::Time ended) {
    next_.reset();
    // The rounds have stopped during so long a step, and the next step must not use an old one.
    if (ended - began >= kRoundsFor) return;
    for (const auto& [id, timer] : state.timers)
      if (timer.max_ns == 0) next_ = Fire{id, timer.serial};
    if (next_) continues_at_ = ended + kPause;
  }
  /// Returns an entry to propose for the sake of its round, if one is due.
  std::optional<Fire> take_entry(const MachineState& state, base::Time now) {
    if (!is_under_way(state) || now < std::max(entry_at_, continues_at_) ||
        now >= continues_at_ + kRoundsFor)
      return std::nullopt;
    entry_at_ = now + kStepsCostMax / 2;
    return next_;
  }

  bool is_under_way(const MachineState& state) const {
    return next_ && state.timers.contains(next_->id) &&
           state.timers.at(next_->id).serial == next_->serial;
  }
  bool may_continue(const MachineState& state, base::Time now) const {
    return is_under_way(state) && now >= continues_at_ && state.timestamp.is_fresh &&
           now < timestamp_at_ + kStepsCostMax;
  }
  /// The burst must be under way.
  const Fire& next() const { return next_.value(); }
  base::Time deadline(base::Time now) const {
    if (now < continues_at_) return continues_at_;
    return now < entry_at_ ? entry_at_ : base::kNever;
  }

 private:
  /// A step occupies the box and its worker. In this pause, nearby replicas can commit a call.
  static constexpr base::Duration kPause = std::chrono::milliseconds(2);
  /// Entries are proposed for so long after a step, which bounds their number.
  static constexpr base::Duration kRoundsFor = kTick;

  std::optional<Fire> next_;
  base::Time continues_at_{};
  base::Time entry_at_{};
  base::Time timestamp_at_{};
};

}  // namespace ovid::cluster
