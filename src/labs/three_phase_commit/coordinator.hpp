#pragma once
// The coordinator: runs one transaction after the other, in three phases (Skeen 1981;
// Bernstein, Hadzilacos and Goodman 1987, section 7.5). What the masters of any process ask for
// waits here in order.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "labs/three_phase_commit/announcer.hpp"
#include "labs/three_phase_commit/armed_crashes.hpp"
#include "labs/three_phase_commit/journal.hpp"
#include "labs/three_phase_commit/rally.hpp"

namespace ovid::three_phase_commit {

/// Exists as long as its process is the coordinator.
class Coordinator {
 public:
  /// What belongs to the process; borrowed.
  struct Parts {
    Journal& journal;
    ArmedCrashes& crashes;
    Announcer& announcer;
  };

  Coordinator(base::NodeId self, const Term& term, const Parts& parts)
      : self_(self), term_(term), parts_(parts), rally_(self, term, parts.journal, parts.crashes) {
    forget(parts.journal.last().request);
  }

  const Term& term() const { return term_; }
  /// No transaction is in progress, none waits that could begin, and everybody has what it lacked.
  bool is_quiet() const;

  /// Asks these for reports: all who are up.
  void begin(const Processes& peers, agent::Effects& effects);
  /// The coordinator has become a member itself, so it may tell its master.
  void joined(agent::Effects& effects);

  void hear(base::NodeId from, const Report& report, agent::Effects& effects);
  void hear(base::NodeId from, const Request& request, agent::Effects& effects);
  void hear(base::NodeId from, const Vote& vote, agent::Effects& effects);
  void hear(base::NodeId from, const Acknowledge& acknowledge, agent::Effects& effects);
  void hear(base::NodeId from, const Applied& applied, agent::Effects& effects);
  void hear(base::NodeId from, const State& state, agent::Effects& effects);
  void hear(base::NodeId from, const Songs& songs, agent::Effects& effects);
  void lose(base::NodeId peer, agent::Effects& effects);
  /// This request is decided, and needs no further transaction. It may still be on its way here:
  /// its process has sent it to the last coordinator too.
  void forget(const RequestId& request);

 private:
  enum class Stage : std::uint8_t {
    Rallies,
    Blocked,
    Ready,  // for the next transaction
    Votes,  // from here on, `awaited_` have not answered yet
    Precommits,
    Decides,
  };

  void go_on(agent::Effects& effects);
  void rally(agent::Effects& effects);
  void start(agent::Effects& effects);
  void precommit(agent::Effects& effects);
  void decide(Outcome outcome, agent::Effects& effects);
  void finish(agent::Effects& effects);
  void answer(base::NodeId from, const TransactionId& id, Stage stage, agent::Effects& effects);

  const base::NodeId self_;
  const Term term_;
  const Parts parts_;
  Rally rally_;
  Stage stage_ = Stage::Rallies;
  bool announced_ = false;
  bool asked_ = false;  // while it was not known whether an answer can come soon
  std::deque<Request> requests_;
  std::map<base::NodeId, RequestId> decided_;  // the last one of each process; it asks in order
  Transaction transaction_;                    // the present one, or the last
  Processes participants_;                     // of it, without those that have died
  Processes awaited_;
};

}  // namespace ovid::three_phase_commit
