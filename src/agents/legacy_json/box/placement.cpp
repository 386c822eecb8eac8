#include "agents/legacy_json/box/placement.hpp"

#include <cstdint>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "agents/legacy_json/box/disturbed.hpp"
#include "agents/legacy_json/box/into_file.hpp"
#include "agents/legacy_json/box/replica_snapshots.hpp"
#include "core/base/text_hash.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"

namespace ovid::compat {

std::vector<config::PhysicalId> agents_of(const config::Configuration& grid, std::size_t box) {
  std::vector<config::PhysicalId> agents;
  for (const auto& [id, plan] : grid.agents)
    if (plan.box == box) agents.push_back(id);
  return agents;
}

agent::Address address_of(const config::Configuration& grid, config::PhysicalId agent) {
  const std::size_t box = grid.agents.at(agent).box;
  std::uint16_t place = 0;  // the chatroom's
  for (const auto& [id, plan] : grid.agents) {
    if (plan.box == box) ++place;
    if (id == agent) break;
  }
  return {{static_cast<std::uint16_t>(box)}, {place}};
}

box::RoutingTable routing_table(const config::Configuration& grid, config::PhysicalId agent) {
  box::RoutingTable table;
  for (const auto& [to, targets] : grid.agents.at(agent).routes)
    for (const config::Target& each : targets)
      table[{to.value}].push_back({address_of(grid, each.agent), {each.port}});
  return table;
}

std::string hosted_name(config::PhysicalId id, const config::AgentPlan& plan) {
  return fmt::format("{}-{}", plan.type, id.value);
}

std::string grid_name(const config::Configuration& grid) {
  std::string places;
  for (const config::Box& box : grid.boxes) places += fmt::format("{} ", box.name);
  for (const auto& [id, plan] : grid.agents)
    places += fmt::format("{} {} {} ", id.value, plan.type, plan.box);
  return fmt::format("boxes-{:016x}", base::fnv1a(places));
}

std::vector<node::Hosted> agents_of_box(const app::AgentKinds& kinds,
                                        const config::Configuration& grid, std::size_t box,
                                        node::Hosted chatroom, const Decorator& decorate) {
  std::vector<node::Hosted> hosted;
  hosted.push_back(std::move(chatroom));
  for (const config::PhysicalId id : agents_of(grid, box)) {
    const config::AgentPlan& plan = grid.agents.at(id);
    config::Attributes attributes = with_snapshot_route(kinds, grid, id);
    if (loader_of(kinds, plan.type))
      attributes.set(app::kLoadedAgentIdAttribute, std::to_string(id.value));
    std::unique_ptr<agent::Agent> agent = kind_of(kinds, plan).make(attributes);
    if (decorate) agent = decorate(id, std::move(agent));
    hosted.push_back({hosted_name(id, plan),
                      std::make_unique<box::Wired>(std::move(agent), routing_table(grid, id))});
  }
  return hosted;
}

void add_run_options(std::vector<node::Hosted>& agents, const app::AgentKinds& kinds,
                     const config::Configuration& grid, std::size_t box,
                     const Disturbance& disturbance, base::RandomSource& random) {
  std::size_t place = 0;
  for (const config::PhysicalId id : agents_of(grid, box)) {
    std::unique_ptr<agent::Agent>& agent = agents[++place].agent;
    const config::AgentPlan& plan = grid.agents.at(id);
    const std::string& output = kind_of(kinds, plan).output;
    if (!output.empty() && plan.attributes.has(output))
      agent = std::make_unique<app::IntoFile>(std::move(agent), plan.attributes.text(output));
    if (disturbance.loss > 0 || disturbance.delay_max > base::Duration{})
      agent = std::make_unique<box::Disturbed>(std::move(agent), disturbance, random);
  }
}

}  // namespace ovid::compat
