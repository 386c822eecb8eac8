#pragma once
// The events of agents, to and from recordings.

#include <span>
#include <string>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "core/record/entry.hpp"
#include "core/record/reader.hpp"

namespace ovid::record {

/// The bytes of a whole recording.
std::string recording_of(std::span<const observe::AgentEvent> events, const Inputs& inputs);

struct AgentEvents {
  /// Each step once, however many replicas have recorded it, and no delivery before its send,
  /// whatever the clocks of the boxes say. Ends with the violation, if the run has one.
  std::vector<observe::AgentEvent> all;
  bool lacks_steps = false;  ///< left out under load, overwritten or damaged
  bool lacks_calls = false;  ///< overwritten or damaged
};
AgentEvents agent_events_of(const Run& run);

}  // namespace ovid::record
