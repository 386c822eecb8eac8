#pragma once

// Fetches from a peer what a replica lacks: log slots if the peer still has them and they cost
// less to execute, or else a snapshot. A snapshot goes to the disk as it arrives, and the replica
// keeps its state until all of it is there.
//
//   Idle ---start()---> FetchingLog ---receive(), drop_failed()--------------> Idle
//   Idle ---start()---> FetchingSnapshot ---drop_failed(), cancel_snapshot()-> Idle
//                       FetchingSnapshot ---receive()---> Installing
//   Idle ---install()-> Installing ---finish_install()-----------------------> Idle

#include <optional>
#include <utility>
#include <variant>

#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/replay_cost.hpp"
#include "replication/cluster/replica/replica_store.hpp"
#include "replication/cluster/replica/transfer.hpp"
#include "replication/paxos/learner.hpp"

namespace ovid::cluster {

/// Begins a snapshot in the store, in place of any that is being written.
void restart_snapshot(Context& box, ReplicaStore& store);

class CatchUp {
 public:
  struct LogPage {
    BoxNumber source;
    paxos::Slot first;
    base::Rope commands;
    bool has_more;
  };

  CatchUp(Context& box, ReplicaStore& store)
      : box_(box), store_(store), group_(store.manifest().group) {}

  bool is_idle() const { return std::holds_alternative<Idle>(state_); }
  bool is_fetching_snapshot() const { return std::holds_alternative<FetchingSnapshot>(state_); }
  bool is_installing() const { return std::holds_alternative<Installing>(state_); }
  /// Whether a snapshot is about to replace the replica's state.
  bool awaits_snapshot() const { return is_fetching_snapshot() || is_installing(); }
  /// Whether the snapshot that the store writes is one to install.
  bool is_storing() const {
    const auto* fetching = std::get_if<FetchingSnapshot>(&state_);
    return fetching ? fetching->is_stored : is_installing();
  }

  /// Asks the best donor, if there is one, at most once until allow_request().
  /// The snapshot of `better` is wanted even if the replica does not lag.
  void start(const Applier& applier, const paxos::Learner& learner, const ReplayCost& cost,
             std::optional<BoxNumber> better, paxos::Slot recovered_end);
  /// The same for an empty replica.
  void start();
  void allow_request() { has_asked_ = false; }
  /// Returns the page of log that the chunk completes, if any.
  std::optional<LogPage> receive(const Chunk& chunk);
  /// Pauses a snapshot that arrives faster than it is written, or resumes it.
  void pace();
  void drop_failed();
  void cancel_snapshot();
  void check_invariants() const;

  /// The store has been given all values of a snapshot that is to replace the state.
  void install() { state_.emplace<Installing>(); }
  /// Takes the number of decided slots that have piled up behind the snapshot.
  void finish_install(paxos::Slot backlog) {
    state_.emplace<Idle>();
    backlog_max_ = 2 * backlog;
  }

 private:
  struct Idle {};
  struct FetchingLog : Download {
    using Download::Download;
  };
  struct FetchingSnapshot : Download {
    using Download::Download;
    bool is_stored = false;  ///< The store has begun to write it.
  };
  struct Installing {};

  struct Donor {
    BoxNumber box;
    paxos::Slot applied;
    bool has_log;  ///< the slots that this replica needs
  };

  std::optional<Donor> best_donor(const Applier* applier) const;
  bool may_ask();
  void store_values(FetchingSnapshot& download, base::Rope values, bool are_last);

  Context& box_;
  ReplicaStore& store_;
  const GroupId group_;
  std::variant<Idle, FetchingLog, FetchingSnapshot, Installing> state_;
  bool has_asked_ = false;
  // Another snapshot would leave a backlog like the last one's, so it helps only with a longer one.
  paxos::Slot backlog_max_ = 0;
  base::Time no_snapshot_until_{};  // A donor needs time to free a snapshot that was rejected.
};

}  // namespace ovid::cluster
