#pragma once
// An agent that does nothing but show what it gets: for trying out configurations.

#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// Prints "alice > hello there" at the terminal for the message "alice hello there".
class Dummy final : public agent::Agent {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override;
};

}  // namespace ovid::agents
