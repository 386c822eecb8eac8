#pragma once
// A leader's phase 1 of one ballot.

#include <cstddef>
#include <map>

#include "replication/paxos/message.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// [PMMC] figure 6(b): asks all acceptors for a promise, and collects what they have accepted.
class Scout {
 public:
  /// It is interested in `first` and later slots.
  Scout(const Group& group, const Ballot& ballot, Slot first);

  const Ballot& ballot() const { return ballot_; }
  Slot first() const { return first_; }
  /// A promise in its ballot.
  void hear(MemberId from, const P1b& answer);
  /// Whether a majority has promised, and told all that it has accepted.
  bool adopted() const;
  /// What this acceptor is to be asked; nullptr if it has told everything.
  const P1a* next(MemberId acceptor) const;
  /// For each slot the command in the highest ballot ([PMS] section 2.2, condition P2c).
  const std::map<Slot, PValue>& accepted() const { return accepted_; }

 private:
  Ballot ballot_;
  Slot first_;
  std::size_t majority_;
  std::map<MemberId, P1a> questions_;  // for those who have not told everything
  std::size_t complete_ = 0;
  std::map<Slot, PValue> accepted_;
};

}  // namespace ovid::paxos
