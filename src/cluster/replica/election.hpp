#pragma once

// Decides when a replica campaigns. Links detect failures and reports say who leads, so an idle
// group sends nothing, and a replica that returns does not depose a working leader. Safety never
// depends on any of this.

#include <cstddef>
#include <cstdint>

#include "cluster/replica/context.hpp"

namespace ovid::cluster {

class Election {
 public:
  enum class Action : std::uint8_t { None, Campaign, Resign };
  struct Candidate {
    bool campaigning = false;  ///< or leading
    bool led_last = false;
    bool warm = false;  ///< it can lead without restarting the agent
    bool fit = true;    ///< it needs no snapshot, and its disk keeps up
  };

  Election(Context& box, GroupId group) : box_(box), group_(group), started_at_(box.now()) {}

  /// Also sets `priority` and `follows`.
  Action review(ReplicaStatus& own, const Candidate& candidate);
  /// For a box that is stopping: the group can go on without it, but has no other leader yet.
  bool awaits_successor(const ReplicaStatus& own) const;

 private:
  std::uint32_t priority_of(const Candidate& candidate) const;
  bool is_preferred() const;
  bool has_staying_majority(const ReplicaStatus& own) const;
  bool yields_to_disks(const ReplicaStatus& own, std::size_t healthier);
  void postpone();

  Context& box_;
  GroupId group_;
  base::Time started_at_;
  paxos::Ballot ballot_;
  base::Time earliest_{};             // of the next campaign
  base::Time latest_ = base::kNever;  // when it stops waiting for a better candidate
  base::Time steady_since_{};         // all voters have been up under one leader
  base::Time eligible_since_ = base::kNever;
  base::Time worse_since_ = base::kNever;  // its disk is worse than those of a majority
  int campaigns_ = 0;                      // since there was a leader
};

}  // namespace ovid::cluster
