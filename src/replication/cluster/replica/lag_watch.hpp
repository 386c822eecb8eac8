#pragma once

// Tells a replica that lacks data from one that merely trails a busy or distant leader. A number of
// slots cannot do that, so this measures how long the replica takes to apply what its leader has
// reported. Reports travel with the decisions, so the distance does not count.

#include <chrono>
#include <optional>

#include "ovid/base/time.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::cluster {

class LagWatch {
 public:
  /// Takes the first unapplied slots of this replica and of the leader, if one is connected.
  void record(paxos::Slot own, std::optional<paxos::Slot> leader, base::Time now) {
    if (!leader) {
      *this = {};
      return;
    }
    if (goal_ && own < goal_->slot) return;
    reached_ = goal_;
    goal_ = {*leader, now};
    if (own >= *leader) reached_ = goal_;
  }

  /// A replica that has just found its leader is behind until it reaches its first goal.
  bool is_behind(base::Time now) const { return !reached_ || now > reached_->set_at + kLagMax; }

 private:
  /// This covers two goals, so a steady lag of half as much is always tolerated.
  static constexpr base::Duration kLagMax = std::chrono::seconds(3);

  struct Goal {
    paxos::Slot slot;
    base::Time set_at;
  };
  std::optional<Goal> goal_;
  std::optional<Goal> reached_;
};

}  // namespace ovid::cluster
