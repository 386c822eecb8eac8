#pragma once

// Removes deleted data from the disk of one box, at intervals and on request. The phases of a purge
// are explained in docs/internals/replication-protocol.md:
//
//   Idle ---> Settling ---> Choosing ---> Idle
//                           Choosing <--> Snapshotting
//                           Choosing <--> Compacting ---> Idle
//   Idle <--> Reclaiming, which compacts a disk that is short of room, without purging it
//
// A box that has stored nothing since its last purge passes through them without a write.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/base/error.hpp"
#include "replication/cluster/box/replicas.hpp"
#include "replication/cluster/box/room_wait.hpp"
#include "replication/cluster/box/router.hpp"

namespace ovid::cluster {

/// The box owns it, and all that it borrows.
class Purger {
 public:
  Purger(Context& box, Replicas& replicas, Router& router, SnapshotRoom& room)
      : box_(box), replicas_(replicas), router_(router), room_(room) {}

  /// See Supervisor::purge.
  PurgeStatus request(std::uint64_t token);
  void receive(const ReleaseResults& release);
  void tick();
  /// The box calls this in each turn, before its replicas work.
  void work();
  void check_invariants() const;

 private:
  enum class State : std::uint8_t {
    Idle,
    Settling,
    Choosing,
    Snapshotting,
    Compacting,
    Reclaiming
  };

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
    std::size_t abandoned_bytes = 0;  ///< The size of a snapshot that did not fit.
  };

  void begin(bool is_requested);
  void settle();
  /// Returns what the replica still lacks, and asks for it.
  base::Error pursue(GroupId group, const Replica& replica, Goal& goal);
  bool has_caught_up(const Applier& applier, const Goal& goal) const;
  void ask_for_release(GroupId group, BoxNumber caller);
  bool is_removed(BoxNumber box) const;
  /// Begins a snapshot or a compaction, waits for room, or ends the purge.
  void choose();
  /// Drops the goals that need no snapshot, and begins that of the first replica that fits.
  /// Returns the room that the largest one needs if none fits, and otherwise 0.
  std::uint64_t offer_room();
  /// Returns true once it is this box's turn, and its reserve is there.
  bool claim_room();
  /// Returns how long another purge may leave the free space unchanged.
  base::Duration patience() const;
  std::uint64_t state_bytes() const;
  void await_snapshot();
  void reclaim();
  void begin_compaction(State state);
  void compact();
  void finish();

  Context& box_;
  Replicas& replicas_;
  Router& router_;
  SnapshotRoom& room_;
  State state_ = State::Idle;
  std::uint64_t round_ = 0;  // The number of purges that have begun.
  std::optional<base::Time> due_at_;
  std::deque<Requested> requests_;    // If there are too many, the oldest has to begin anew.
  Version purged_layout_ = 0;         // A later layout may have deleted a replica.
  bool has_obsolete_values_ = false;  // Only a compaction clears this.

  // These belong to the present purge.
  std::map<GroupId, Goal> goals_;  // The replicas that have yet to complete their snapshots.
  base::Time settle_until_{};
  std::string obstacle_;
  RoomWait wait_;
  base::Time give_way_at_{};  // The time from which it lets other boxes have the room.
  GroupId snapshotting_ = 0;  // The goal whose snapshot was begun last.
  bool has_compacted_ = false;
  std::uint64_t mark_ = 0;  // All its snapshots are durable at this mark of the platform.
  bool is_compaction_begun_ = false;
};

}  // namespace ovid::cluster
