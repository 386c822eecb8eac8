#pragma once

// One member of a group on one box. It connects Paxos to the box's store and peers, and keeps up
// with the group by log or by snapshot.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/replica/election.hpp"
#include "cluster/replica/log_tail.hpp"
#include "cluster/replica/replica_store.hpp"
#include "cluster/replica/term.hpp"
#include "cluster/replica/transfer.hpp"
#include "cluster/replica/version_gate.hpp"
#include "paxos/member.hpp"

namespace ovid::cluster {

class Replica final : private paxos::Outside {
 public:
  /// Without a call of found() or recover(), it waits for a snapshot from a peer. A group without a
  /// log never touches the store.
  Replica(Context& box, ReplicaStore store);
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

  /// For a box that is stopping: nothing is left to hand over, or to commit as the leader.
  bool is_handed_over() const {
    return !election_.awaits_successor(status_) && (!term_ || term_->is_idle());
  }
  /// Decisions need no sync for safety, so they usually wait for the next vote or tick.
  void write_decisions() { member_.journal().write(*this); }
  /// The last phase of a shutdown. Called in every turn; the box exits once all return true.
  bool prepare_exit();

  const ReplicaStatus& report();
  const GroupMetrics& metrics() const { return metrics_; }
  agent::StreamId first_stream() const { return store_.first(); }
  /// Null unless it leads.
  Term* term() { return term_ ? &*term_ : nullptr; }
  /// The layout that its log has reached; null while it has no state.
  const Layout* layout() const { return applier_ ? &applier_->machine().wiring().layout : nullptr; }

 private:
  /// What it has read from the store, and not replayed because its agent is held back.
  struct Dormant {
    base::Rope snapshot;
    std::vector<std::string> journal;
  };

  /// The latest run of consecutive slots that a voter has accepted from this replica.
  struct Votes {
    paxos::Ballot ballot{};
    paxos::Slot first = 0;
    paxos::Slot end = 0;
  };

  /// What elections, routing or the controller wait for. Other changes wait for the next tick.
  struct UrgentStatus {
    paxos::Slot epoch = 0;
    bool settled = false;
    std::uint64_t round = 0;  ///< of the highest ballot
    paxos::Leader::Phase phase = paxos::Leader::Phase::Passive;
    bool leads = false;
    Version configured = 0;
    Version imported = 0;
    bool flushed = false;
    bool used = false;  ///< guards the data against a restore
    std::uint32_t priority = 0;
    bool follows = false;
    CodeStatus code{};

    bool operator==(const UrgentStatus&) const = default;
  };

  void send(const std::vector<paxos::MemberId>& to, const paxos::Message& message) override;
  void keep(std::string_view records) override;
  void keep_only(std::string_view records) override { keep(records); }
  void set(paxos::Alarm alarm, base::Duration min, base::Duration max) override;
  void apply(paxos::Slot /*slot*/, const paxos::Command& /*command*/) override { apply_decided(); }
  void count_state(std::string_view name) override { box_.count_state(name); }

  void record_vote(BoxNumber from, const paxos::P2b& vote);
  std::optional<Chosen> reference_for(BoxNumber box, const paxos::Decision& decision) const;
  bool is_held_back() const;
  std::string held_back_remedy() const;
  void replay(const std::vector<std::string_view>& journal);
  void load(base::Rope snapshot);
  void enter_epoch();
  void apply_decided();
  void truncate();
  void write_snapshot(std::size_t bytes);
  void begin_snapshot();
  void store_snapshot(base::Rope values);
  /// Whether it stops proposing, and then leading.
  bool steps_down() const { return is_exiting_ || (applier_ && gate_.has_successor(*applier_)); }
  void update_term();
  void end_term();
  void catch_up();
  base::Rope applied_slots(const Fetch& fetch) const;
  void learn(const base::Rope& commands);
  bool is_ballot_pending() const;
  void greet_voters();
  bool is_campaign_stale() const;
  void update_status();
  void check_invariants() const;
  bool has_durable_state() const {
    return applier_ && box_.platform->durable() >= first_snapshot_mark_;
  }
  bool shares_epoch(BoxNumber box, ReplicaId id, std::uint64_t epoch) const;

  Context& box_;
  ReplicaStore store_;
  const GroupId group_;
  const bool logged_;
  paxos::Member member_;
  base::Timers<paxos::Alarm> alarms_;
  std::optional<Applier> applier_;  // never ahead of the learner
  std::optional<Term> term_;        // only while its ballot is active, and in one epoch
  LogTail tail_;                    // ends where the applier is; the learner has all its slots
  std::optional<Dormant> dormant_;  // never together with an applier
  Election election_;
  VersionGate gate_{box_, group_};
  Uploads uploads_;
  MoveRelay relay_{box_, group_};
  std::optional<Download> download_;       // of a snapshot
  std::optional<Download> log_download_;   // never at the same time
  base::Rope incoming_;                    // a snapshot that is loaded once it is written
  paxos::Slot incoming_min_ = 0;           // the journal may lack the slots after an older one
  std::uint64_t campaign_mark_ = 0;        // its latest ballot is durable from this mark on
  std::uint64_t first_snapshot_mark_ = 0;  // it reports no state until that is durable
  std::set<std::pair<BoxNumber, std::uint64_t>> greeted_;  // connected voters, and their epoch
  std::map<BoxNumber, Votes> votes_;                       // of this epoch
  bool is_exiting_ = false;
  base::Time resign_at_ = base::kNever;  // then, even with uncommitted batches
  bool has_begun_last_snapshot_ = false;
  std::optional<std::uint64_t> exit_mark_;  // that snapshot is durable from this mark on
  bool recovering_ = false;
  bool asked_ = false;  // for a transfer, since the last tick
  paxos::Slot beat_at_ = 0;
  paxos::Slot campaign_first_ = 0;    // the first slot of the latest phase 1
  std::optional<Leadership> leader_;  // the last one
  std::string divergence_;
  ReplicaStatus status_;
  UrgentStatus announced_;
  GroupMetrics metrics_;
};

}  // namespace ovid::cluster
