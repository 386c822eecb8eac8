#pragma once
// Reads the [agents] of a service file.

#include <string>
#include <vector>

#include "config/json.hpp"
#include "config/service/service_reader.hpp"

namespace ovid::config {

/// Adds every agent to `service`, even an invalid one. `boxes` are the names of its boxes.
void read_agents(const Json& agents, const ServiceTypes* types,
                 const std::vector<std::string>& boxes, Configuration& service,
                 std::vector<Mistake>& mistakes);

}  // namespace ovid::config
