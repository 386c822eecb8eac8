#pragma once

// Returns the leadership of a group to the box that the plan prefers, in three steps:
//   1. A follower that the plan prefers to the leader bids, for as long as it is fit to lead.
//   2. The leader names it as its successor once the bid has lasted for that box's settling time.
//   3. The successor campaigns.
// The leader decides, because a box that keeps crashing does not remember that it has. Leadership
// only ever moves up the order of preference, and so do the takeovers of programs that know no
// bids, so two boxes never depose each other in turn.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

/// An Election owns it. It borrows the context.
class Failback {
 public:
  Failback(Context& box, GroupId group) : box_(box), group_(group) {}

  /// Sets `bid` and `successor`. The priority must be up to date.
  void review(ReplicaStatus& own);
  /// Returns whether this replica should depose the leader now.
  bool is_successor(const ReplicaStatus& own) const;
  bool is_in_leader_zone(BoxNumber box) const;

 private:
  static constexpr base::Duration kSettlingTimeMin = std::chrono::seconds(1);

  /// Followers keep these records too, because any of them may be the next leader.
  struct Voter {
    base::Duration settling_time = kSettlingTimeMin;
    base::Time bids_since = base::kNever;  // kNever unless this replica leads.
    base::Time last_bid_at{};
    std::optional<std::uint64_t> incarnation{};  // 0 while its box is down.
  };

  int preference_of(BoxNumber box) const;
  bool leads_without_restart(const ReplicaStatus& own, const ReplicaStatus& leader) const;
  std::optional<LeaderBid> bid_of(const ReplicaStatus& own) const;
  void update_settling_times(const ReplicaStatus& own);
  bool has_good_bid(const ReplicaStatus& own, BoxNumber box) const;
  bool would_repeat_tasks() const;
  std::optional<BoxNumber> choose_successor(const ReplicaStatus& own);

  Context& box_;
  const GroupId group_;
  std::map<BoxNumber, Voter> voters_;
  paxos::Ballot ballot_;  // The highest ballot at the previous review.
  base::Time ballot_since_{};
  std::optional<BoxNumber> named_;  // The leader of that ballot has named this successor.
};

}  // namespace ovid::cluster
