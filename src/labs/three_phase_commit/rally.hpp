#pragma once
// A coordinator brings its processes together: after an election, and whenever somebody comes or
// comes back. First it gets to know everything that was decided, then it finishes what a dead
// coordinator has left, then it gives the others what they lack.

#include <cstdint>
#include <optional>
#include <utility>

#include "labs/three_phase_commit/armed_crashes.hpp"
#include "labs/three_phase_commit/journal.hpp"
#include "labs/three_phase_commit/message.hpp"
#include "labs/three_phase_commit/state_transfer.hpp"
#include "labs/three_phase_commit/termination.hpp"

namespace ovid::three_phase_commit {

class Rally {
 public:
  enum class Progress : std::uint8_t {
    Waits,    ///< for answers
    Blocked,  ///< for processes that are down
    United,   ///< all who have reported are members
  };

  /// Journal and crashes are borrowed.
  Rally(base::NodeId self, const Term& term, Journal& journal, const ArmedCrashes& crashes)
      : self_(self), term_(term), journal_(journal), crashes_(crashes) {}

  /// Waits for reports of these.
  void await(const Processes& peers) { awaited_ = peers; }
  /// Whether somebody has reported since the last go_on().
  bool has_news() const { return news_; }
  Progress go_on(agent::Effects& effects);
  /// All who have reported and are up, the coordinator included.
  Processes present() const;
  /// All these as a new group.
  Group group() const;

  void hear(base::NodeId from, const Report& report);
  void hear(base::NodeId from, const Acknowledge& acknowledge);
  void hear(base::NodeId from, const Applied& applied);
  // Of a state that this process has asked for.
  void hear(base::NodeId from, const State& state, agent::Effects& effects);
  void hear(base::NodeId from, const Songs& songs, agent::Effects& effects);
  void lose(base::NodeId peer);

 private:
  // Each returns whether there was something to do.
  bool learn(agent::Effects& effects);
  bool terminate(agent::Effects& effects);
  bool teach(agent::Effects& effects);
  bool bind(agent::Effects& effects);

  void precommit(const Termination& left, agent::Effects& effects);
  void finish_state(base::NodeId from, agent::Effects& effects);

  const base::NodeId self_;
  const Term term_;
  Journal& journal_;
  const ArmedCrashes& crashes_;
  Reports reports_;  // without the own one, except during go_on()
  std::optional<std::pair<base::NodeId, Group>> bound_;  // who was told of which group first
  Processes awaited_;
  IncomingState state_;
  bool news_ = true;
};

}  // namespace ovid::three_phase_commit
