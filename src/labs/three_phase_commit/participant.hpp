#pragma once
// A participant of transactions: votes, and does what the coordinator says. The coordinator is a
// participant too, and sends itself the same messages.

#include "labs/three_phase_commit/armed_crashes.hpp"
#include "labs/three_phase_commit/journal.hpp"
#include "labs/three_phase_commit/message.hpp"

namespace ovid::three_phase_commit {

/// The states are those of Skeen, "Nonblocking Commit Protocols", 1981: q until it
/// votes, w after a YES, p after a PRECOMMIT, then a or c. `Journal` knows which it is.
class Participant {
 public:
  /// Both are borrowed.
  Participant(Journal& journal, ArmedCrashes& crashes) : journal_(journal), crashes_(crashes) {}

  void begin(base::NodeId self) { self_ = self; }
  /// Its next vote is NO.
  void refuse_next() { refuses_ = true; }

  // From the coordinator that this process follows.
  void hear(base::NodeId coordinator, const VoteRequest& request, agent::Effects& effects);
  void hear(base::NodeId coordinator, const Precommit& precommit, agent::Effects& effects);
  void hear(base::NodeId coordinator, const Decision& decision, agent::Effects& effects);

 private:
  bool agrees(const Operation& operation);

  Journal& journal_;
  ArmedCrashes& crashes_;
  base::NodeId self_;
  bool refuses_ = false;
};

}  // namespace ovid::three_phase_commit
