#pragma once

// Fetches from a peer what a replica lacks: log slots if the peer still has them and they cost
// less to execute, or else a snapshot.
//
//   Idle ---start()---> FetchingLog ---receive(), drop_failed()--------------> Idle
//   Idle ---start()---> FetchingSnapshot ---drop_failed(), cancel_snapshot()-> Idle
//                       FetchingSnapshot ---receive()---> Installing
//   Idle ---install()-> Installing ---take_installed()-----------------------> Idle

#include <optional>
#include <utility>
#include <variant>

#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/replay_cost.hpp"
#include "replication/cluster/replica/transfer.hpp"
#include "replication/paxos/learner.hpp"

namespace ovid::cluster {

class CatchUp {
 public:
  struct LogPage {
    BoxNumber source;
    paxos::Slot first;
    base::Rope commands;
    bool has_more;
  };
  /// What a chunk has completed: nothing, a page, or a snapshot that is to be written.
  using Received = std::variant<std::monostate, LogPage, base::Rope>;

  CatchUp(Context& box, GroupId group) : box_(box), group_(group) {}

  bool is_idle() const { return std::holds_alternative<Idle>(state_); }
  bool is_fetching_snapshot() const { return std::holds_alternative<FetchingSnapshot>(state_); }
  bool is_installing() const { return std::holds_alternative<Installing>(state_); }
  /// Whether a snapshot is about to replace the replica's state.
  bool awaits_snapshot() const { return is_fetching_snapshot() || is_installing(); }

  /// Asks the best donor, if there is one, at most once until allow_request().
  /// The snapshot of `better` is wanted even if the replica does not lag.
  void start(const Applier& applier, const paxos::Learner& learner, const ReplayCost& cost,
             std::optional<BoxNumber> better, paxos::Slot recovered_end);
  /// The same for an empty replica.
  void start();
  void allow_request() { has_asked_ = false; }
  Received receive(const Chunk& chunk);
  void drop_failed();
  void cancel_snapshot();

  /// Holds a snapshot while it is written.
  void install(base::Rope snapshot) { state_.emplace<Installing>(Installing{std::move(snapshot)}); }
  base::Rope take_installed();

 private:
  struct Idle {};
  struct FetchingLog : Download {
    using Download::Download;
  };
  struct FetchingSnapshot : Download {
    using Download::Download;
    paxos::Slot oldest = 0;  ///< the journal may lack the slots after an older snapshot
  };
  struct Installing {
    base::Rope snapshot;
  };

  struct Donor {
    BoxNumber box;
    paxos::Slot applied;
    bool has_log;  ///< the slots that this replica needs
  };

  std::optional<Donor> best_donor(const Applier* applier) const;
  bool may_ask();

  Context& box_;
  const GroupId group_;
  std::variant<Idle, FetchingLog, FetchingSnapshot, Installing> state_;
  bool has_asked_ = false;
};

}  // namespace ovid::cluster
