#pragma once
// Where the agents of a configuration live: a box is a node of a grid, and its agents have places
// there.

#include <cstddef>
#include <string>
#include <vector>

#include "compat/json/box/wired.hpp"
#include "ovid/agent/address.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::box {

/// The place of the chatroom that every box hosts for its master. Agents of the configuration
/// follow, ordered by id.
inline constexpr agent::AgentId kChatroomPlace{0};

/// The agents of a box, in the order of their places.
std::vector<config::PhysicalId> agents_of(const config::Configuration& grid, std::size_t box);
agent::Address address_of(const config::Configuration& grid, config::PhysicalId agent);
/// With the addresses of the agents to which the routes lead.
RoutingTable routing_table(const config::Configuration& grid, config::PhysicalId agent);

/// A name for the grid that is the same in all boxes which have the same agents in the same places.
/// Nodes of grids with different names do not talk to each other. Routes and attributes do not
/// matter, so that they can be changed one box at a time.
std::string grid_name(const config::Configuration& grid);

}  // namespace ovid::box
