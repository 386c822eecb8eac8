#include "agents/kinds/service_spec.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "agents/entities/kind.hpp"
#include "agents/entities/records.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/trace.hpp"
#include "agents/kvs/key_value_store.hpp"
#include "agents/kvs/script.hpp"
#include "core/base/cannot_start.hpp"
#include "replication/cluster/layout/slot_shares.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"
#include "replication/config/topology.hpp"

namespace ovid::app {

static_assert(cluster::kPartitionSlots == entities::kSlotsPerPartition);

cluster::Spec spec_of(const config::Configuration& service, const AgentKinds& kinds) {
  cluster::Spec spec{.name = service.name, .file = service.text};
  for (const config::Box& box : service.boxes) {
    spec.boxes.emplace(box.name, static_cast<cluster::BoxNumber>(spec.boxes.size()));
    spec.hosts[box.name] = config::machine_of(box);
    if (!box.zone.empty()) spec.zones[box.name] = box.zone;
  }
  for (const auto& [id, plan] : service.agents) {
    cluster::AgentSpec& agent = spec.agents[plan.name];
    agent = {.type = plan.type,
             .attributes = plan.attributes,
             .replicas = static_cast<std::uint16_t>(plan.replicas),
             .shards = static_cast<std::uint16_t>(plan.shards)};
    if (plan.max_version > 0) spec.max_versions[plan.name] = plan.max_version;
    if (!plan.leader_zone.empty()) spec.leader_zones[plan.name] = plan.leader_zone;
    for (const std::size_t box : plan.boxes) agent.boxes.push_back(service.boxes[box].name);
    for (const auto& [route, targets] : plan.routes)
      for (const config::Target& target : targets)
        agent.routes[route.value].push_back({service.agents.at(target.agent).name, target.port});
    const auto sample = cluster_kind(kind_of(kinds, plan)).make(plan.name, plan.attributes);
    if (kind_of(kinds, plan).application)
      agent.logging = cluster::Logging::Keyed;
    else if (dynamic_cast<const agent::Snapshotting*>(sample.get()))
      agent.logging = cluster::Logging::Inputs;
    else if (!sample->needs_store() && plan.replicas == 1 && plan.shards == 1)
      agent.logging = cluster::Logging::None;
  }
  return spec;
}

bool has_callers(const config::Configuration& service, config::PhysicalId agent,
                 const AgentKind& kind) {
  // The history of a store is checkable only if it has all writes.
  if (kind.calls && kind.type.protocol != config::kStoreProtocol) return true;
  for (const auto& [id, plan] : service.agents)
    for (const auto& [route, targets] : plan.routes)
      if (std::ranges::count(targets, agent, &config::Target::agent) > 0) return false;
  return !kind.talks_to_person;
}

cluster::Kind cluster_kind(const AgentKind& kind) {
  cluster::Kind made{
      [make = kind.make](const std::string& name, config::Attributes attributes) {
        attributes.set(kServiceAgentAttribute, name);
        return make(attributes);
      },
      kind.traits,
      kind.talks_to_person,
      false,
      kind.type.name == config::kStoreProtocol ? agents::store_slots : nullptr,
      std::max(kind.version, cluster::kFirstAgentVersion),
      kind.code_hash,
      kind.type.name == config::kStoreProtocol,
      kind.type.protocol == config::kStoreProtocol ? agents::script_obstacle : nullptr,
      kind.type.name == config::kStoreProtocol};
  // Its timer touches only the slots that the shard serves, so it may fire during a move.
  if (kind.application) {
    made.expires_by_timer = true;
    made.internal_mark = entities::kRequestMark;
    made.trace_step = [application = kind.application](const cluster::KeyedStep& step) {
      return entities::trace_step(application->schema(), step);
    };
  }
  if (kind.application) made.passes_pause = entities::passes_pause;
  if (made.is_store) made.order_import = agents::put_watches_first;
  for (const config::VirtualId route : kind.type.destinations) {
    std::string& shown = made.required_routes[route.value] = std::to_string(route.value);
    for (const auto& [name, id] : kind.type.route_names)
      if (id == route) shown = name;
  }
  return made;
}

cluster::FindKind kind_finder(const AgentKinds& kinds) {
  const auto known = std::make_shared<std::map<std::string, cluster::Kind>>();
  for (const AgentKind& kind : kinds)
    if (kind.make) known->emplace(kind.type.name, cluster_kind(kind));
  return [known, kinds](const std::string& type) -> const cluster::Kind* {
    const auto found = known->find(type);
    if (found != known->end()) return &found->second;
    KindLoader* const loader = loader_of(kinds, type);
    if (!loader) return nullptr;
    try {
      return &known->emplace(type, cluster_kind(loader->load(type))).first->second;
    } catch (const base::CannotStart&) {
      return nullptr;  // the loader has logged the reason
    }
  };
}

}  // namespace ovid::app
