#pragma once
// What a member knows to be decided.

#include <map>

#include "replication/paxos/message.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// [PMS] section 2.3. Decisions may arrive in any order, and again.
class Learner {
 public:
  /// False if it was known.
  bool learn(const Decision& decision);

  /// Every member knows what was decided for the slots before this one, for which decisions are
  /// known here.
  void forget(Slot before);
  /// The slots before this one are in a snapshot, or were forgotten before a crash.
  void begin_at(Slot first);
  /// Discards the decisions for this slot and later ones.
  void discard_from(Slot slot);

  /// The first slot that is not forgotten.
  Slot first() const { return first_; }
  /// The first slot without a decision; commands below it can be applied.
  Slot next() const { return next_; }
  /// No decision is known for this slot and later ones.
  Slot end() const { return decided_.empty() ? next_ : decided_.rbegin()->first + 1; }
  /// A decision is missing before one that is known.
  bool has_gap() const { return next_ < end(); }
  const Command* decision(Slot slot) const;
  /// As many decisions as fit into one message.
  Told answer(const Ask& question, std::size_t page_bytes = kPageBytes) const;

  const std::map<Slot, Command>& decided() const { return decided_; }

 private:
  void check_invariants() const;

  // Has every slot of [first_, next_), none below, and not next_.
  std::map<Slot, Command> decided_;
  Slot first_ = kFirstSlot;  // never decreases
  Slot next_ = kFirstSlot;
};

}  // namespace ovid::paxos
