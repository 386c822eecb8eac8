#pragma once
// One process of a group that agrees on a sequence of commands. It plays all roles of Paxos and
// gets as far as a majority is up; no matter how many crash, no two members ever apply different
// commands for a slot.

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ovid/agent/event.hpp"
#include "replication/paxos/acceptor.hpp"
#include "replication/paxos/journal.hpp"
#include "replication/paxos/leader.hpp"
#include "replication/paxos/learner.hpp"
#include "replication/paxos/outside.hpp"

namespace ovid::paxos {

/// Who proposes commands.
enum class Propose : std::uint8_t {
  Self,    ///< the member that was asked, which leads for this
  Leader,  ///< one leader for all, who is elected and gets the commands of the others
};

/// Pure: the same calls lead to the same calls of Outside. The owner passes on what happens.
class Member {
 public:
  /// With Propose::Leader, several commands may become one, each behind the other.
  Member(Group group, Propose propose, const Thresholds& thresholds = {});
  Member(const Member&) = delete;  // the leader borrows the group

  /// First, once. Throws std::runtime_error if that is not what a member has kept.
  void start(const agent::Recovered& kept, Outside& out);
  /// To be decided for some slot, perhaps for several: apply() must know commands again. With
  /// Propose::Leader it may get lost: then propose it again, at once if led_by() has changed.
  void propose(Command command, Outside& out);
  void receive(const Letter& letter, Outside& out);
  void ring(Alarm alarm, Outside& out);
  /// Another member can be reached from now on, or no more. Not exact: both may come too late.
  void up(MemberId other, Outside& out);
  void down(MemberId other, Outside& out);
  /// Begins phase 1 of a new ballot.
  void campaign(Outside& out);
  /// Nothing is to happen in this slot, if it is free when whoever leads comes to it.
  void leave_out(Slot slot, Outside& out);
  /// The same, while this member leads.
  void plan_to_leave_out(Slot slot) { leader_.leave_out(slot); }
  /// The owner needs no commands before this slot any more, not even after a crash. They are
  /// forgotten when all members have kept them.
  void release(Slot before) { released_ = before; }

  // For an owner with snapshots.
  /// Forgets the slots before this one, whether or not the others have them, and never applies
  /// them. The owner must be able to send its state instead.
  void skip_to(Slot slot, Outside& out);
  /// Frees the acceptor's copies of the decided commands before this slot. Phase 1 then reports the
  /// decisions in their place. The owner must never rewrite the journal from an earlier slot.
  void forget_votes(Slot before);
  /// Instead of start(): reads one kept value, without applying anything.
  void recover(std::string_view records);
  /// Starts an independent instance of Paxos for the slots from `first` on. Call it when applying
  /// the slot before, or with a snapshot. From then on pass only messages of the same epoch, and
  /// decisions that their sender has applied. (L. Lamport, D. Malkhi and L. Zhou, "Reconfiguring a
  /// State Machine", ACM SIGACT News 41(1), 2010.)
  void reconfigure(std::vector<MemberId> members, Slot first, Outside& out);
  /// Stops leading or campaigning.
  void resign() {
    leader_.yield();
    leader_.drop();
  }
  /// Another member knows this ballot.
  void notice(const Ballot& ballot, Outside& out);
  const Ballot& highest() const { return highest_; }
  const Leader& leader() const { return leader_; }
  const Acceptor& acceptor() const { return acceptor_; }
  Journal& journal() { return journal_; }
  const Journal& journal() const { return journal_; }

  /// Whether it proposes nothing, and knows every decision that it has heard of.
  bool idle() const { return !leader_.busy() && !behind(); }
  /// Whether somebody knows a decision that is missing here.
  bool behind() const;
  /// The ballot of the last leader that it has heard of. With Propose::Leader only.
  const Ballot& led_by() const { return led_by_; }
  const Learner& learner() const { return learner_; }

  /// The owner's record of the group's stores, kept with the log; empty if there is none.
  const std::string& roster() const { return journal_.roster(); }
  void store_roster(const std::string& roster, Outside& out) {
    journal_.set_roster(roster);
    journal_.write(out);
  }

 private:
  /// What it does when its commands are not decided in time.
  enum class Retry : std::uint8_t { Nothing, AskAgain, Campaign };

  void hear(MemberId from, const P1a& m, Outside& out);
  void hear(MemberId from, const P1b& m, Outside& out);
  void hear(MemberId from, const P2a& m, Outside& out);
  void hear(MemberId from, const P2b& m, Outside& out);
  void hear(MemberId from, const Decision& m, Outside& out);
  void hear(MemberId from, const Ask& m, Outside& out);
  void hear(MemberId from, const Told& m, Outside& out);
  void hear(MemberId from, const Request& m, Outside& out);
  void hear(MemberId from, const Heartbeat& m, Outside& out);
  void hear(MemberId from, const Kept& m, Outside& out);
  void hear(MemberId from, const LeaveOut& m, Outside& out);

  P1b answer(const P1a& question, Outside& out) const;
  /// Tells the others, at once or soon.
  void announce(const Decision& decision, Outside& out);
  void tell_decisions(Outside& out);
  void learn(const Decision& decision, Outside& out);
  void apply(Outside& out);
  /// After each event: alarms for what is not finished.
  void watch(Outside& out);
  Retry next_retry() const;
  void fill_gap(Outside& out);
  void defer_to(const Ballot& ballot, Outside& out);
  void beat(Outside& out);
  /// Leads after a random time, `least` to `least` and the spread, unless somebody else does.
  void await_leader(base::Duration least, base::Duration spread_of_three, Outside& out);
  /// How much longer the waits of a large group are: each member of it has as many answers to give.
  int threes() const;
  Slot kept_by_all() const;
  void forget_before(Slot slot, Outside& out);

  Group group_;
  std::vector<MemberId> others_;
  const Propose propose_;
  const Thresholds thresholds_;
  Acceptor acceptor_;
  Learner learner_;
  Journal journal_{acceptor_, learner_, thresholds_.checkpoint_bytes};
  Leader leader_;

  Ballot highest_;  // that it has heard of; at least its promise and its leader's ballot
  Ballot led_by_;
  Slot end_ = kFirstSlot;      // others know no decision for it or later
  Slot applied_ = kFirstSlot;  // so are all before it

  Retry retry_ = Retry::Nothing;  // its alarm is set
  base::Duration pause_{};        // before the last campaign
  int campaigns_ = 0;             // after the longest pause, since one of them has helped
  bool gap_set_ = false;
  int gap_tries_ = 0;
  // The largest command in a page that has arrived since it was last idle: a measure of what each
  // repeated question makes a peer send.
  std::size_t page_command_bytes_ = 0;

  // While it leads for all:
  std::vector<Decision> untold_;  // the others do not know them
  bool rest_set_ = false;         // its alarm
  bool others_wait_ = false;      // requests of followers have come since the last heartbeat

  Slot votes_from_ = kFirstSlot;  // See forget_votes().
  Slot released_ = kFirstSlot;
  Slot told_kept_ = kFirstSlot;    // to the leader
  std::map<MemberId, Slot> kept_;  // while it leads: what the others have told
};

}  // namespace ovid::paxos
