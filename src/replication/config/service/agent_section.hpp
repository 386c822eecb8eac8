#pragma once
// Reads the [agents] of a service file.

#include <functional>
#include <string>
#include <vector>

#include "replication/config/json.hpp"
#include "replication/config/service/service_reader.hpp"

namespace ovid::config {

/// Adds every agent to `service`, even an invalid one. `boxes` are the names of its boxes.
/// `read_gateways` runs once the agents are known, and before their types check their wiring.
void read_agents(const Json& agents, const ServiceTypes* types,
                 const std::vector<std::string>& boxes, Configuration& service,
                 std::vector<Mistake>& mistakes, const std::function<void()>& read_gateways);

}  // namespace ovid::config
