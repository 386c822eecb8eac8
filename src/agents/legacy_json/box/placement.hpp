#pragma once
// Where the agents of a configuration live: a box is a node of a grid, and its agents have places
// there.

#include <string>

#include "agents/legacy_json/box/wired.hpp"
#include "agents/legacy_json/interface.hpp"

namespace ovid::compat {

/// With the addresses of the agents to which the routes lead.
box::RoutingTable routing_table(const config::Configuration& grid, config::PhysicalId agent);
/// The name of an agent in logs and in its box's store.
std::string hosted_name(config::PhysicalId id, const config::AgentPlan& plan);

}  // namespace ovid::compat
