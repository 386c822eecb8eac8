#pragma once

// Decides when a replica campaigns. Links detect failures and reports say who leads, so an idle
// group sends nothing, and a working leader is deposed only with its consent (failback.hpp). Safety
// never depends on any of this.
//
// Each review takes three steps:
//   measure  survey() reads the other voters' reports, and changes nothing.
//   update   update_status() sets what this replica reports, and update_timers() the fields below.
//   decide   decide() changes nothing. A campaign then starts the backoff.

#include <cstddef>
#include <cstdint>
#include <map>

#include "replication/cluster/layout/priority.hpp"
#include "replication/cluster/replica/context.hpp"
#include "replication/cluster/replica/failback.hpp"

namespace ovid::cluster {

class Election {
 public:
  enum class Action : std::uint8_t { None, Campaign, Resign };
  struct Candidate {
    bool campaigning = false;  ///< or leading
    bool led_last = false;
    bool warm = false;     ///< it can lead without restarting the agent
    bool fit = true;       ///< it needs no snapshot, and its disk keeps up
    bool stalled = false;  ///< it leads, and its own stall may have ended its sessions
  };

  Election(Context& box, GroupId group) : box_(box), group_(group), started_at_(box.now()) {}

  /// Also sets `priority`, `follows`, `bid` and `successor`.
  Action review(ReplicaStatus& own, const Candidate& candidate);
  /// For a box that is stopping: the group can go on without it, but has no other leader yet.
  bool awaits_successor(const ReplicaStatus& own) const;

 private:
  /// The group as this replica sees it. Peers are the other voters that are up.
  struct Survey {
    std::map<BoxNumber, ElectionPriority> peers{};
    bool sees_majority = false;  // counting itself
    bool sees_all = false;
    bool staying_peer_leads = false;
    bool stopping_peer_leads = false;
    bool peer_follows = false;       // so there is a leader, though perhaps out of reach
    bool lags = false;               // far behind a peer
    bool has_worse_workers = false;  // than an eligible peer
    bool has_worse_disk = false;     // than a majority of the voters, of which one is ready to lead
    base::Duration stall{};          // the longest that a voter reports
    WorkerState best_workers = WorkerState::Unavailable;  // of staying peers; at best Restarting
  };
  /// The owner of the highest ballot. While its box is down, no campaign starts before `until`.
  struct Awaited {
    BoxNumber box = 0;
    base::Time until{};
  };

  Survey survey(const ReplicaStatus& own) const;
  bool has_staying_majority(const ReplicaStatus& own) const;

  void update_status(ReplicaStatus& own, const Survey& seen, const Candidate& candidate) const;
  bool yields_to_better_disks(const ReplicaStatus& own, const Survey& seen) const;
  bool yields_to_better_workers(const ReplicaStatus& own, const Survey& seen) const;
  ElectionPriority priority_of(const ReplicaStatus& own, const Survey& seen,
                               const Candidate& candidate) const;
  void update_timers(const ReplicaStatus& own, const Survey& seen);

  Action decide(const ReplicaStatus& own, const Survey& seen, const Candidate& candidate) const;
  bool has_leader(const ReplicaStatus& own, const Survey& seen) const;
  bool fills_vacancy(const ReplicaStatus& own, const Survey& seen) const;
  void back_off();

  Context& box_;
  const GroupId group_;
  const base::Time started_at_;
  paxos::Ballot ballot_;                        // at the previous review
  base::Time worse_disk_since_ = base::kNever;  // kNever while it is not worse
  base::Time eligible_since_ = base::kNever;    // kNever while it is not eligible
  base::Time defers_until_ = base::kNever;      // to better candidates, in a vacancy
  base::Time backoff_until_{};                  // no campaign starts earlier
  int campaigns_ = 0;                           // since there was a leader; they double both waits
  base::Time minority_since_ = base::kNever;    // it has seen no majority
  WorkerState best_workers_ = WorkerState::Unavailable;  // at the previous review
  base::Time best_workers_since_{};
  Awaited awaited_;
  Failback failback_{box_, group_};
};

}  // namespace ovid::cluster
