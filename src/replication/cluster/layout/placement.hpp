#pragma once

// The replica transformation puts the groups of a change on boxes. Spreading each group over hosts
// and zones comes first, and an even number of replicas and leaders on each box second.

#include <map>
#include <string>
#include <vector>

#include "replication/cluster/layout/report.hpp"

namespace ovid::cluster {

/// Returns the agents of a file, and the controller.
std::map<std::string, AgentSpec> with_controller(const Spec& spec);

/// Returns the name of the agent's set, or an empty string unless the agent is an instance.
std::string set_of(const AgentSpec& spec);

/// Sets the boxes of each goal, which on entry are those of its present boxes that may stay.
void place_replicas(const Layout& layout, Change& change);

/// Warns briefly of the hosts and zones that hold a majority of a group's voters, of a host in
/// several zones, and of zones that are spelled almost alike. A group that is in no report is
/// judged by its plan.
std::vector<std::string> placement_warnings(const Layout& layout, const Reports& reports);

/// Names the commands that rebalance this grid.
std::string rebalance_command(const Layout& layout);

}  // namespace ovid::cluster
