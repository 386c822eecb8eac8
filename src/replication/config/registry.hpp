#pragma once

// Looks up the kinds of agents that a program has.

#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// What configurations may say.
std::vector<config::AgentType> types_of(const AgentKinds& kinds);
/// The kind of an agent of a configuration that was read with these kinds.
const AgentKind& kind_of(const AgentKinds& kinds, const config::AgentPlan& plan);
const AgentKind& kind_of(const AgentKinds& kinds, const std::string& type);

}  // namespace ovid::app
