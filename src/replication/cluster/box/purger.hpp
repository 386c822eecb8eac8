#pragma once

// Removes deleted data from the disk of one box, at intervals and on request. A purge has three
// phases, which docs/internals/replication-protocol.md explains:
//
//   Idle ---> Settling ---> Snapshotting ---> Compacting ---> Idle
//
// A box that has stored nothing since its last purge passes through them without a write.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/base/error.hpp"
#include "replication/cluster/box/free_space.hpp"
#include "replication/cluster/box/replicas.hpp"
#include "replication/cluster/box/router.hpp"

namespace ovid::cluster {

/// The box owns it, and all that it borrows.
class Purger {
 public:
  Purger(Context& box, Replicas& replicas, Router& router, ReadFreeSpace free_space)
      : box_(box), replicas_(replicas), router_(router), free_space_(std::move(free_space)) {}

  /// See Supervisor::purge.
  PurgeStatus request(std::uint64_t token);
  void receive(const ReleaseResults& release);
  void tick();
  /// The box calls this in each turn, before its replicas work.
  void work();

 private:
  enum class State : std::uint8_t { Idle, Settling, Snapshotting, Compacting };

  struct Requested {
    std::uint64_t token = 0;
    std::uint64_t round = 0;  ///< The purge with this number serves it.
    PurgeStatus status{};
  };

  /// A result is named by its session and its call. Later results of a box have greater names.
  using ResultId = std::pair<std::uint64_t, std::uint64_t>;
  /// A replica must reach this before its snapshot is free of deleted data.
  struct Goal {
    paxos::Slot slot = 0;       ///< A snapshot would carry over the commands accepted before it.
    std::uint64_t attempt = 0;  ///< See Forwarder::begin_attempt. It is 0 without a request.
    /// Once it has caught up, these results and all earlier ones have to go.
    std::optional<std::map<BoxNumber, ResultId>> results{};
  };

  void begin(bool is_requested);
  void settle();
  /// Returns what the replica still lacks, and asks for it.
  base::Error pursue(GroupId group, const Replica& replica, Goal& goal);
  bool has_caught_up(const Applier& applier, const Goal& goal) const;
  void ask_for_release(GroupId group, BoxNumber caller);
  bool is_removed(BoxNumber box) const;
  /// Records an obstacle if it returns false.
  bool has_room_for(std::uint64_t state_bytes);
  void take_snapshots();
  void compact();
  void finish();

  Context& box_;
  Replicas& replicas_;
  Router& router_;
  const ReadFreeSpace free_space_;
  State state_ = State::Idle;
  std::uint64_t round_ = 0;  // The number of purges that have begun.
  std::optional<base::Time> due_at_;
  std::deque<Requested> requests_;    // If there are too many, the oldest has to begin anew.
  Version purged_layout_ = 0;         // A later layout may have deleted a replica.
  bool has_obsolete_values_ = false;  // Only a compaction clears this.

  // These belong to the present purge.
  std::map<GroupId, Goal> goals_;  // The replicas that have yet to begin their snapshots.
  base::Time settle_until_{};
  std::string obstacle_;
  std::uint64_t mark_ = 0;  // All its snapshots are durable at this mark of the platform.
  bool is_compaction_begun_ = false;
};

}  // namespace ovid::cluster
