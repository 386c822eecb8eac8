#include "agents/legacy_json/box/replica_snapshots.hpp"

#include <algorithm>
#include <optional>

#include "agents/legacy_json/kvs/numbered_store.hpp"
#include "agents/legacy_json/replication/replica.hpp"
#include "replication/config/registry.hpp"
#include "replication/config/topology.hpp"

namespace ovid::app {
namespace {

/// The only agent with a route to this one.
std::optional<config::PhysicalId> sole_sender(const config::Configuration& grid,
                                              config::PhysicalId agent) {
  std::optional<config::PhysicalId> sender;
  for (const auto& [id, plan] : grid.agents)
    for (const auto& [route, targets] : plan.routes) {
      if (std::ranges::count(targets, agent, &config::Target::agent) == 0) continue;
      if (sender.value_or(id) != id) return std::nullopt;
      sender = id;
    }
  return sender;
}

std::optional<config::VirtualId> snapshot_route(const AgentKinds& kinds,
                                                const config::Configuration& grid,
                                                config::PhysicalId replica) {
  using paxos::Replica;
  const auto services = service_of(grid.agents.at(replica));
  if (services.size() != 1 || sole_sender(grid, services.front().agent) != replica) return {};
  const config::AgentPlan& store = grid.agents.at(services.front().agent);
  if (store.protocol != config::kStoreProtocol) return {};
  // A program may have replaced the factory of the built-in kind.
  const auto sample = kind_of(kinds, store).make(store.attributes);
  if (!dynamic_cast<const agents::NumberedStore*>(sample.get())) return {};
  for (const auto& [route, targets] : store.routes) {
    const agent::Port port{targets.front().port};
    if (targets.size() == 1 && targets.front().agent == replica && port != Replica::kFromReplicas &&
        port != Replica::kFromClients && port != Replica::kFromController)
      return route;
  }
  return {};
}

}  // namespace

config::Attributes with_snapshot_route(const AgentKinds& kinds, const config::Configuration& grid,
                                       config::PhysicalId agent) {
  const config::AgentPlan& plan = grid.agents.at(agent);
  const config::PhysicalId replica =
      plan.protocol == config::kStoreProtocol ? sole_sender(grid, agent).value_or(agent) : agent;
  const auto route_of = [&](config::PhysicalId each) { return snapshot_route(kinds, grid, each); };
  config::Attributes attributes = plan.attributes;
  const auto group = group_of(grid, replica);
  if (const auto route = route_of(replica);
      route && std::all_of(group.begin(), group.end(), route_of))
    attributes.set(kSnapshotRouteAttribute, std::int64_t{route->value});
  return attributes;
}

}  // namespace ovid::app
