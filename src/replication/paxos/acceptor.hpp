#pragma once
// The memory of the group: what a majority of acceptors has accepted is decided.

#include <map>

#include "replication/paxos/message.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// [PMS] section 2.2, the acceptor's half of phases 1 and 2; [PMMC] figure 4. Whenever a call
/// changes it, the change must be durable before anybody learns the answer: an acceptor that forgot
/// a promise could help to decide a second command for a slot.
class Acceptor {
 public:
  /// Phase 1(b): accepts nothing below this ballot any more. False if nothing has changed.
  bool promise(const Ballot& ballot);
  /// Phase 2(b): accepts unless it has promised not to. False if nothing has changed.
  bool accept(const PValue& proposal);
  /// After a crash: it had accepted this, whatever it has promised since.
  void restore(PValue accepted);

  /// Every member knows what was decided for the slots before this one.
  void forget(Slot before) { accepted_.erase(accepted_.begin(), accepted_.lower_bound(before)); }

  const Ballot& promised() const { return promised_; }
  /// What it has accepted for `first` and later, as much as fits into one message: for each slot
  /// the one in the highest ballot, which is all that a leader needs ([PMMC] section 4.1).
  P1b answer(const P1a& question, std::size_t page_bytes = kPageBytes) const;
  /// Whether it has accepted this command for the slot, in any ballot.
  bool has(Slot slot, const Command& command) const;
  /// Null unless its latest acceptance for the slot is of this ballot.
  const Command* find(const Ballot& ballot, Slot slot) const;

  const std::map<Slot, PValue>& accepted() const { return accepted_; }

 private:
  Ballot promised_;                  // never decreases
  std::map<Slot, PValue> accepted_;  // no ballot is above promised_
};

}  // namespace ovid::paxos
