#pragma once
// Steps an agent, and says what it did.

#include <string>
#include <utility>
#include <vector>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/recorder.hpp"

namespace ovid::agents {

using Done = std::vector<std::string>;

inline Done after(agent::Agent& agent, const agent::Event& event) {
  agent::Recorder done;
  agent.step(event, done);
  return done.take_texts();
}

inline Done after(agent::Agent& agent, const std::vector<agent::Event>& events) {
  agent::Recorder done;
  for (const agent::Event& each : events) agent.step(each, done);
  return done.take_texts();
}

}  // namespace ovid::agents
