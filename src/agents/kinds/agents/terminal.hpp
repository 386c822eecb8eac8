#pragma once
// Somebody at a terminal who gives commands to a client, for configurations.

#include <deque>
#include <string>

#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// Sends each line that is typed to virtual id 1, and prints what comes back, one request at a
/// time. When the terminal's input ends, the node does, once everything is answered.
class Terminal final : public agent::Agent {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  void reach(const agent::Reach& reach, agent::Effects& effects);
  void ask_next(agent::Effects& effects);

  std::deque<std::string> requests_;  // the first one is being answered if `asked_`
  bool asked_ = false;
  bool client_is_here_ = false;
  bool leaves_ = false;
};

}  // namespace ovid::agents
