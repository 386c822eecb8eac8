#pragma once

// AgentType::check_wiring of the built-in types. They refuse only what cannot work, and assume
// nothing about a program's own agents.

#include <vector>

#include "ovid/config/agent_type.hpp"

namespace ovid::config {

std::vector<WiringError> check_replica(const Configuration& grid, PhysicalId id);
std::vector<WiringError> check_paxos_client(const Configuration& grid, PhysicalId id);
std::vector<WiringError> check_store_client(const Configuration& grid, PhysicalId id);

}  // namespace ovid::config
