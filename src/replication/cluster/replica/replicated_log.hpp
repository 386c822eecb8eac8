#pragma once

// The group's log as one replica knows it: connects Paxos to the box's store, peers and timers.
// It knows nothing of what the slots mean. The replica passes in the position that it has applied,
// which names the epoch and its voters.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/cluster/replica/applier.hpp"
#include "replication/cluster/replica/barrier.hpp"
#include "replication/cluster/replica/replica_store.hpp"
#include "replication/paxos/member.hpp"

namespace ovid::cluster {

class ReplicatedLog final : private paxos::Outside {
 public:
  /// Borrows the box and the store. Calls `on_decision` for each slot that joins the decided
  /// prefix.
  ReplicatedLog(Context& box, ReplicaStore& store, std::function<void(paxos::Slot)> on_decision);

  /// False for a group without a log, which never touches the store.
  bool is_stored() const { return is_stored_; }
  const paxos::Learner& learner() const { return member_.learner(); }
  const paxos::Leader& leader() const { return member_.leader(); }
  const paxos::Acceptor& acceptor() const { return member_.acceptor(); }
  const paxos::Ballot& highest_ballot() const { return member_.highest(); }
  /// The epoch of the acceptor.
  paxos::Slot epoch() const { return member_.journal().epoch(); }
  /// False for a position that lags behind an epoch that the acceptor has entered. The acceptor has
  /// forgotten its votes of that position's epoch, and the learner its void decisions.
  bool is_current(const LogPosition& at) const { return at.epoch == epoch(); }

  // The journal.
  void recover(std::string_view records) { member_.recover(records); }
  /// Decisions need no sync for safety, so they usually wait for the next vote or tick.
  void write_decisions() { member_.journal().write(*this); }
  /// Whether the slots from `first` on are few enough for rotate().
  bool can_rotate(paxos::Slot first) const;
  /// Begins a new journal with the slots from `first` on.
  void rotate(paxos::Slot first);
  /// Forgets the slots before this one.
  void skip_to(paxos::Slot slot) { member_.skip_to(slot, *this); }
  void forget_votes(paxos::Slot before) { member_.forget_votes(before); }
  void enter_epoch(const LogPosition& at);

  // Messages. False if one was dropped before Paxos could see it.
  bool receive(BoxNumber from, const Consensus& message, const LogPosition& at);
  bool receive(BoxNumber from, const Chosen& chosen, const LogPosition& at);
  /// Whether both replicas vote in this epoch.
  bool shares_epoch(BoxNumber box, ReplicaId id, std::uint64_t epoch, const LogPosition& at) const;
  /// The commands from slot `first` on, which the source has applied.
  void learn(BoxNumber source, paxos::Slot first, const base::Rope& commands);
  /// A page of the slots that a peer asks for. Only applied decisions are valid in every epoch.
  base::Rope applied_slots(const Fetch& fetch, const LogPosition& at) const;

  // Leading.
  void campaign();
  void resign() { member_.resign(); }
  /// Appends the commands to those that wait. If `is_gradual`, it proposes only as many as the
  /// links carry in about a tick, so that the box's other messages do not wait behind a large
  /// batch.
  void propose(std::vector<std::string> commands, bool is_gradual);
  /// Reporting its own ballot would depose the leader, while the campaign still waits for the disk.
  bool is_ballot_pending() const;

  /// Learns the ballots in the reports of the peers.
  void notice_ballots();
  /// After reports have changed.
  void review(const LogPosition& at);
  void tick(const LogPosition& at, bool leads);
  void fire_due_timers();
  base::Time next_timer() const { return alarms_.next(); }
  /// Call it at the end of each turn, after propose().
  void check_invariants() const;

 private:
  /// The latest run of consecutive slots that this replica has asked a voter to accept.
  struct Asked {
    paxos::Ballot ballot{};
    paxos::Slot first = 0;
    paxos::Slot end = 0;
  };

  struct Campaign {
    paxos::Slot first = 0;  ///< of its phase 1
    Barrier ballot{};
  };

  void send(const std::vector<paxos::MemberId>& to, const paxos::Message& message) override;
  void keep(std::string_view records) override;
  void keep_only(std::string_view records) override { keep(records); }
  void set(paxos::Alarm alarm, base::Duration min, base::Duration max) override;
  void apply(paxos::Slot slot, const paxos::Command& command) override;
  void count_state(std::string_view name) override { box_.count_state(name); }

  void record_request(BoxNumber to, const paxos::PValue& proposal);
  std::optional<Chosen> reference_for(BoxNumber box, const paxos::Decision& decision) const;
  void greet_voters(const LogPosition& at);
  bool is_campaign_stale(const LogPosition& at) const;

  Context& box_;
  ReplicaStore& store_;
  const GroupId group_;
  const bool is_stored_;
  const std::function<void(paxos::Slot)> on_decision_;
  paxos::Member member_;
  base::Timers<paxos::Alarm> alarms_;
  Campaign campaign_;                                      // the latest
  std::set<std::pair<BoxNumber, std::uint64_t>> greeted_;  // connected voters, and their epoch
  std::map<BoxNumber, Asked> asked_;                       // of this epoch
  paxos::Slot applied_at_tick_ = 0;
  std::deque<std::string> unproposed_;  // of the latest campaign's ballot
  std::size_t decided_bytes_ = 0;       // halved in each tick
  base::Duration resend_delay_{};       // with which the alarm Retry was last set
};

}  // namespace ovid::cluster
