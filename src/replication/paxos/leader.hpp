#pragma once
// Gets commands decided.

#include <cstddef>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "replication/paxos/commander.hpp"
#include "replication/paxos/outside.hpp"
#include "replication/paxos/scout.hpp"

namespace ovid::paxos {

/// [PMMC] figure 7, with one scout at a time and a commander for each slot that is not decided. Any
/// number of members may lead at the same time: that is safe, but then nobody may get through. Who
/// leads when is up to the owner.
class Leader {
 public:
  enum class Phase {
    Passive,    ///< asks nobody for anything
    Preparing,  ///< phase 1: a scout asks for promises
    Active,     ///< a majority has promised; commands need phase 2 only
  };
  static constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max();

  /// The group is borrowed. If `slots_max` is not kUnlimited:
  /// - At most so many slots are under way. Further commands wait and become one, each behind the
  ///   other, so what they are must allow that.
  /// - A majority is asked to accept: the one that has answered first before ([PMS] section 2.2
  ///   allows any set; I. Moraru et al., "There Is More Consensus in Egalitarian Parliaments", SOSP
  ///   2013, call it thrifty). The others are spared until ask_spared().
  explicit Leader(const Group& group, std::size_t slots_max = kUnlimited,
                  std::size_t batch_bytes = kPageBytes)
      : group_(group), slots_max_(slots_max), batch_bytes_(batch_bytes) {}

  Phase phase() const { return phase_; }
  const Ballot& ballot() const { return ballot_; }
  /// It has proposed nothing for this slot or a later one.
  Slot next() const { return next_; }
  /// While Active: earlier leaders have decided nothing for this slot or a later one.
  Slot recovered_end() const { return recovered_end_; }
  std::size_t undecided_bytes() const { return undecided_bytes_; }
  /// Whether something is to be decided, or phase 1 is under way.
  bool busy() const;
  /// Whether a command that somebody wants here is not decided.
  bool wants() const;

  /// Begins phase 1. The ballot must never have been used before, not even before a crash.
  void prepare(const Ballot& ballot, Slot first, Outside& out);
  /// To be decided for some slot, now or when this is the active leader.
  void propose(Command command, Outside& out);
  /// If it is free when this leader comes to it, the slot gets kNoOp.
  void leave_out(Slot slot) { holes_.insert(slot); }
  void hear(MemberId from, const P1b& answer, Outside& out);
  /// The decision if this answer completes a majority.
  std::optional<Decision> hear(MemberId from, const P2b& answer);
  /// This was decided, by whomever.
  void learn(const Decision& decision, Outside& out);
  /// The next slots are for everybody, until it is known again who answers first.
  void spare_nobody();
  /// Whether somebody is spared for a slot without a decision.
  bool spares() const;
  /// Asks them as well, for slots that had no decision at the last call either.
  void ask_spared(Outside& out);
  /// Asks again who has not answered: everybody, or one only.
  void ask_again(Outside& out) const;
  void ask_again(MemberId acceptor, Outside& out) const;
  /// Another ballot was promised: stops, and wants its own commands still.
  void yield();
  /// Others will see to the commands that wait.
  void drop() { waiting_.clear(); }

 private:
  void lead(Outside& out);
  void proceed(Outside& out);
  void prefer(const Commander& decided);
  void command(Slot slot, Command command, Commander::Origin origin, Outside& out);
  /// Whether it was waiting.
  bool take_waiting(const Command& command);

  const Group& group_;
  const std::size_t slots_max_;
  const std::size_t batch_bytes_;
  Phase phase_ = Phase::Passive;
  Ballot ballot_;                         // its own, and higher in each phase 1
  std::optional<Scout> scout_;            // while Preparing
  std::map<Slot, Commander> commanders_;  // while Active: of undecided slots below next_
  Slot next_ = kFirstSlot;                // while Active: no command was proposed for it or later
  std::deque<Command> recovered_;    // while Active: found in phase 1, for next_ and the following
  std::size_t undecided_bytes_ = 0;  // of the commanders
  std::deque<Command> waiting_;      // in the order in which they came
  std::vector<MemberId> asked_;      // while Active: for each slot
  std::vector<MemberId> spared_;     // the others
  Slot waited_for_ = kFirstSlot;     // while Active: next_ at the last ask_spared()
  Slot recovered_end_ = kFirstSlot;
  std::set<Slot> holes_;
};

}  // namespace ovid::paxos
