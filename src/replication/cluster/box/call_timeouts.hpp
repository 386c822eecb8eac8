#pragma once

// When the router gives up a call: if it is stuck, which means that nothing has made progress for
// kProgressTimeout, or if it is overdue, because the agent has not replied within the client's
// timeout. Once a call of a pipeline is stuck, those behind it fail at once. The router spares a
// stuck write while its box reaches the leader and a majority, since that group is only slow.

#include <algorithm>
#include <chrono>
#include <map>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

inline constexpr base::Duration kProgressTimeout = std::chrono::milliseconds(2300);

/// Of one call.
class CallTimer {
 public:
  explicit CallTimer(base::Time now) : started_at_(now) {}

  /// It has only been waiting behind another call.
  void restart(base::Time now) { started_at_ = now; }
  /// It is waiting for a move of slots that makes progress. It can still become overdue.
  void note_moving(base::Time now) { moving_at_ = now; }

  /// `progress_at`: when its group last responded, or any of its client's if it has none.
  bool is_stuck(base::Time now, base::Time progress_at) const {
    return now > std::max({started_at_, moving_at_, progress_at}) + kProgressTimeout;
  }
  bool is_overdue(base::Time now, base::Duration timeout) const {
    return now > started_at_ + timeout;
  }

 private:
  base::Time started_at_;
  base::Time moving_at_{};
};

/// Of one client. Without it, each window of a long pipeline would wait for its own timeout.
/// Group 0 stands for slots that are moving.
class FailFast {
 public:
  /// While it is active, calls do not wait for an election.
  bool is_active(base::Time now) const { return now < until_; }
  /// Nor for a group on which a call has just been stuck, even if it has a leader.
  bool is_stuck(GroupId group, base::Time now) const {
    const auto found = stuck_until_.find(group);
    return found != stuck_until_.end() && now < found->second;
  }

  /// A call has failed, and others are open.
  void extend(base::Time now) { until_ = now + kTick; }
  /// Holds for the rest of the present period; extend() does not prolong it.
  void mark_stuck(GroupId group) { stuck_until_[group] = until_; }

 private:
  base::Time until_{};
  std::map<GroupId, base::Time> stuck_until_;  // none is later than until_
};

}  // namespace ovid::cluster
