#pragma once
// The whole state of a process, on its way to one that lacks decisions.

#include <cstdint>
#include <optional>
#include <string>

#include "labs/three_phase_commit/journal.hpp"
#include "labs/three_phase_commit/message.hpp"

namespace ovid::three_phase_commit {

void send_state(const Journal& journal, base::NodeId to, agent::Effects& effects);

/// Puts the parts of a state together.
class IncomingState {
 public:
  /// Replaces what has come before.
  void begin(const State& state);
  void add(const Songs& songs);
  /// Gives the state to the journal once it is complete; true if it is.
  bool finish(Journal& journal, agent::Effects& effects);

 private:
  std::optional<State> state_;
  Playlist playlist_;
};

}  // namespace ovid::three_phase_commit
