#include "replication/config/topology.hpp"

#include <set>

namespace ovid::config {

std::vector<Target> targets_of(const AgentPlan& plan, std::int64_t virtual_id) {
  const auto route = plan.routes.find({static_cast<std::uint16_t>(virtual_id)});
  return route == plan.routes.end() ? std::vector<Target>() : route->second;
}

std::vector<Target> service_of(const AgentPlan& plan) {
  if (plan.protocol != kReplicaProtocol || plan.attributes.numbers("service").empty()) return {};
  return targets_of(plan, plan.attributes.numbers("service").front());
}

std::vector<PhysicalId> group_of(const Configuration& grid, PhysicalId agent) {
  const AgentPlan& plan = grid.agents.at(agent);
  std::set<PhysicalId> members{agent};
  if (plan.protocol == kReplicaProtocol)
    for (const std::int64_t id : plan.attributes.numbers("replicas"))
      for (const Target& target : targets_of(plan, id))
        if (grid.agents.at(target.agent).protocol == kReplicaProtocol) members.insert(target.agent);
  return {members.begin(), members.end()};
}

std::vector<PhysicalId> servers_of(const Configuration& grid, PhysicalId client) {
  std::set<PhysicalId> servers;
  for (const Target& target : targets_of(grid.agents.at(client), 2))
    for (const PhysicalId member : group_of(grid, target.agent)) {
      servers.insert(member);
      for (const Target& service : service_of(grid.agents.at(member)))
        servers.insert(service.agent);
    }
  return {servers.begin(), servers.end()};
}

}  // namespace ovid::config
