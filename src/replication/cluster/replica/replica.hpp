#pragma once

// One member of a group on one box: its lifecycle, and the order in which its parts act.
//
//   Empty   ---found() without data---> Running
//   Empty   ---recover()---> Running, or Dormant if its agent is held back
//   Dormant ---tick(): the hold has expired---> Running
//   Empty, Running ---unload(): a peer's or a restore's snapshot is written---> Loading
//   Loading ---apply_backlog(): that snapshot has been read back---> Running
//
// A running replica leads while it has a Term: from update_term() to end_term(). CatchUp and
// Shutdown have states of their own. See docs/internals/replication-protocol.md.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "replication/cluster/replica/barrier.hpp"
#include "replication/cluster/replica/catch_up.hpp"
#include "replication/cluster/replica/election.hpp"
#include "replication/cluster/replica/lag_watch.hpp"
#include "replication/cluster/replica/log_tail.hpp"
#include "replication/cluster/replica/replica_store.hpp"
#include "replication/cluster/replica/replicated_log.hpp"
#include "replication/cluster/replica/snapshot_loader.hpp"
#include "replication/cluster/replica/snapshot_room.hpp"
#include "replication/cluster/replica/stall_watch.hpp"
#include "replication/cluster/replica/status_reporter.hpp"
#include "replication/cluster/replica/term.hpp"
#include "replication/cluster/replica/version_gate.hpp"

namespace ovid::cluster {

class Replica {
 public:
  /// The snapshot of a purge. After an interrupted snapshot, the present journal outlives the next
  /// one, which therefore only prepares the purge.
  ///
  ///   Due ---> Writing ---> Written or Abandoned
  ///   Due ---> Preparing ---> None or Abandoned
  enum class Purge : std::uint8_t { None, Due, Preparing, Writing, Written, Abandoned };

  /// Without a call of found() or recover(), it waits for a snapshot from a peer.
  Replica(Context& box, SnapshotRoom& room, ReplicaStore store);
  void found(const Voters& voters, const Image& image);
  void recover();
  /// The layout no longer has it. Deletes its data.
  void retire();

  void receive(BoxNumber from, const Consensus& message);
  void receive(BoxNumber from, const Chosen& chosen);
  void receive(BoxNumber from, const Confirm& message);
  void receive(BoxNumber from, const Fetch& fetch);
  void receive(BoxNumber from, const Chunk& chunk);

  /// After reports or the layout have changed.
  void review();
  void tick();
  /// Does what is due. True if the other boxes should learn of its status at once.
  bool turn();
  base::Time deadline() const;
  /// Applies, within the budget of the turn, decided slots that had to wait, or loads a part of
  /// a snapshot. False if there was nothing to do.
  bool apply_backlog();

  /// For a box that is stopping: nothing is left to hand over, or to commit as the leader.
  bool is_handed_over() const;
  void write_decisions() { log_.write_decisions(); }
  /// The last phase of a shutdown. Called in every turn; the box exits once all return true.
  bool prepare_exit();

  /// Returns false if it is empty or dormant, or has not changed since the snapshot of a purge.
  bool needs_purge() const;
  /// Replaces its journals and its snapshot by a new snapshot.
  void begin_purge() { purge_ = Purge::Due; }
  Purge purge() const { return purge_; }
  bool is_purging() const { return purge_ == Purge::Due || writes_for_purge(); }
  /// Returns the size of the last snapshot that it has begun of its own state, or 0.
  std::size_t snapshot_bytes() const { return running() ? running()->snapshot_bytes : 0; }
  /// Returns null while it has no state.
  const Applier* applier() const { return running() ? &running()->applier : nullptr; }
  /// Returns the slot after the last one for which it keeps an accepted command, or 0.
  paxos::Slot accepted_end() const;

  const ReplicaStatus& report();
  const GroupMetrics& metrics() const { return metrics_; }
  agent::StreamId first_stream() const { return store_.first(); }
  /// Null unless it leads.
  Term* term();
  /// The layout that its log has reached; null while it has no state.
  const Layout* layout() const;

 private:
  /// It has no state, and does not vote.
  struct Empty {};

  /// It holds what it has read from the store, and does not vote.
  struct Dormant {
    base::Rope snapshot;
    std::vector<std::string> journal;
  };

  /// It frees its former state, if it had one, but still votes and reports as it did then.
  struct Loading {
    SnapshotLoader loader;
    std::optional<LogPosition> former{};
    base::PieceStream unfreed{};  ///< The new state will reuse this memory of the former one.
    bool delays_exit = false;     ///< The former state needed a snapshot at an exit.
  };

  struct Running {
    Running(Context& box, GroupId group, Applier started);
    const LogPosition& position() const { return applier.position(); }

    Applier applier;           ///< never ahead of the learner, and behind it only without a term
    LogTail tail;              ///< ends where the applier is; the learner has all its slots
    std::optional<Term> term;  ///< only while its ballot is active, and in one epoch
    ReplayCost cost;
    paxos::Slot recovered_end = 0;    ///< the slots before it come from its own journal
    paxos::Slot snapshot_end = 0;     ///< Its latest snapshot has the slots before this one.
    bool is_reading_journal = false;  ///< during replay()
    std::size_t snapshot_bytes = 0;   ///< The size of its latest snapshot.
    bool has_fresh_journal = false;   ///< Whether the present journal began with that snapshot.
    base::Time snapshot_retry_at = base::kNever;  ///< The next try after an abandoned snapshot.
  };

  /// The snapshot before a planned exit. prepare_exit() goes through the phases in order.
  struct Shutdown {
    enum class Phase : std::uint8_t { Resigning, Writing, Syncing };
    Phase phase = Phase::Resigning;
    base::Time resign_at = base::kNever;  ///< then, even with uncommitted batches
    Barrier snapshot{};
  };

  Running* running() { return std::get_if<Running>(&state_); }
  const Running* running() const { return std::get_if<Running>(&state_); }
  /// Null until its first snapshot is durable. Until then it reports no state.
  Running* durable() { return first_snapshot_.passed() ? running() : nullptr; }
  /// Returns the position whose epoch it takes part in, or null.
  const LogPosition* position() const;

  // Lifecycle.
  bool is_held_back() const;
  Running& load_stored(base::Rope chunks);
  void unload();
  bool continue_loading(Loading& loading);
  void start(Applier applier);
  void replay(Running& run, const std::vector<std::string_view>& journal);

  // Applying the log.
  bool has_backlog(const Running& run) const;
  void on_decision(paxos::Slot slot);
  /// Applies slots until the turn has cost so much. A leader applies all.
  void apply_decided(Running& run, base::Duration turn_cost_max = kStepsCostMax);
  void apply_next(Running& run);
  void enter_epoch(Running& run);
  void truncate(Running& run);
  void catch_up();

  // Snapshots.
  bool is_snapshot_due(const Running& run) const;
  void begin_snapshot(Running& run);
  void store_snapshot(base::PieceStream values);
  void write_snapshot(std::size_t bytes);
  bool writes_for_purge() const { return purge_ == Purge::Preparing || purge_ == Purge::Writing; }
  /// Abandons a snapshot of its own state unless the rest fits on the disk.
  void watch_room(Running& run);

  // Leadership.
  void run_election(Running& run);
  void update_term(Running& run);
  void end_term();
  std::vector<std::string> take_proposals(Running& run);
  base::Duration monotonic() const { return box_.clocks.own().monotonic; }
  /// Whether it stops proposing, and then leading.
  bool steps_down(const Running& run) const {
    return shutdown_ || gate_.has_successor(run.applier);
  }

  StatusReporter::Parts parts_of(const Running& run) const;
  void record_lag();
  void check_invariants(const Running& run) const;

  Context& box_;
  SnapshotRoom& room_;
  ReplicaStore store_;
  const GroupId group_;
  GroupMetrics metrics_;
  ReplicatedLog log_;
  std::variant<Empty, Dormant, Loading, Running> state_;
  Barrier first_snapshot_;
  CatchUp catch_up_{box_, store_};
  LagWatch lag_;
  std::optional<Shutdown> shutdown_;
  Purge purge_ = Purge::None;
  Election election_{box_, group_};
  StallWatch stalls_;
  VersionGate gate_{box_, group_};
  Uploads uploads_{box_};
  MoveRelay relay_{box_, group_};
  StatusReporter reporter_;
};

}  // namespace ovid::cluster
