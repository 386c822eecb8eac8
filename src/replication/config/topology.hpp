#pragma once

// Queries on how the built-in agents of a configuration are wired to each other.

#include <cstdint>
#include <vector>

#include "ovid/config/configuration.hpp"

namespace ovid::config {

// Values of AgentPlan::protocol.
inline constexpr const char* kStoreProtocol = "kvs_replica";
inline constexpr const char* kStoreClientProtocol = "kvs_client";
inline constexpr const char* kReplicaProtocol = "paxos_replica";

/// Its name in a service file, or else its id.
inline std::string agent_name(const Configuration& grid, PhysicalId id) {
  return grid.is_service() ? grid.agents.at(id).name : std::to_string(id.value);
}

/// Where a virtual id leads; empty if it has no route.
std::vector<Target> targets_of(const AgentPlan& plan, std::int64_t virtual_id);

/// The service behind a replica; empty for a replica without one, and for other agents.
std::vector<Target> service_of(const AgentPlan& plan);

/// The members of a replica's group in ascending order. Any other agent is a group of one.
std::vector<PhysicalId> group_of(const Configuration& grid, PhysicalId agent);

/// The agents that handle a store client's requests: its servers, their groups, and the services
/// behind those. Ascending.
std::vector<PhysicalId> servers_of(const Configuration& grid, PhysicalId client);

}  // namespace ovid::config
