#include "kinds/box_agents.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "compat/json/box/placement.hpp"
#include "compat/json/box/wired.hpp"
#include "compat/json/replication/replica_snapshots.hpp"
#include "config/kind_loader.hpp"
#include "labs/chatroom/chatroom.hpp"
#include "labs/paxos/lab_node.hpp"
#include "labs/three_phase_commit/process.hpp"

namespace ovid::app {

AgentKinds node_kinds(std::pmr::memory_resource& memory, const std::vector<config::Box>& boxes) {
  std::vector<std::string> names;
  for (const config::Box& each : boxes) names.push_back(each.name);
  return {{{"chatroom"},
           [&memory, names](auto&) { return std::make_unique<agents::Chatroom>(memory, names); }},
          kind_of_ovid("echo"),
          {{"three-phase-commit"},
           [](auto&) { return std::make_unique<three_phase_commit::Process>(); }},
          {{"paxos"}, [](auto&) { return std::make_unique<paxos::LabNode>(); }}};
}

std::vector<config::AgentType> types_of(const AgentKinds& kinds) {
  std::vector<config::AgentType> types;
  for (const AgentKind& each : kinds) types.push_back(each.type);
  return types;
}

const AgentKind& kind_of(const AgentKinds& kinds, const config::AgentPlan& plan) {
  return kind_of(kinds, plan.type);
}

const AgentKind& kind_of(const AgentKinds& kinds, const std::string& type) {
  if (KindLoader* loader = loader_of(kinds, type)) return loader->load(type);
  return *std::find_if(kinds.begin(), kinds.end(),
                       [&type](const AgentKind& each) { return each.type.name == type; });
}

std::string hosted_name(config::PhysicalId id, const config::AgentPlan& plan) {
  return fmt::format("{}-{}", plan.type, id.value);
}

std::vector<node::Hosted> agents_of_box(const AgentKinds& kinds, const config::Configuration& grid,
                                        std::size_t box, node::Hosted chatroom,
                                        const Around& around) {
  std::vector<node::Hosted> hosted;
  hosted.push_back(std::move(chatroom));
  for (const config::PhysicalId id : box::agents_of(grid, box)) {
    const config::AgentPlan& plan = grid.agents.at(id);
    config::Attributes attributes = with_snapshot_route(kinds, grid, id);
    if (loader_of(kinds, plan.type))
      attributes.set(kLoadedAgentIdAttribute, std::to_string(id.value));
    std::unique_ptr<agent::Agent> agent = kind_of(kinds, plan).make(attributes);
    if (around) agent = around(id, std::move(agent));
    hosted.push_back({hosted_name(id, plan), std::make_unique<box::Wired>(
                                                 std::move(agent), box::routing_table(grid, id))});
  }
  return hosted;
}

std::vector<config::PhysicalId> who_talk_to_person(const AgentKinds& kinds,
                                                   const config::Configuration& grid,
                                                   std::size_t box) {
  std::vector<config::PhysicalId> found = box::agents_of(grid, box);
  std::erase_if(found, [&](config::PhysicalId id) {
    return !kind_of(kinds, grid.agents.at(id)).talks_to_person;
  });
  return found;
}

std::optional<agent::AgentId> reader_of_terminal(const AgentKinds& kinds,
                                                 const config::Configuration& grid,
                                                 std::size_t box) {
  if (grid.is_service()) {  // the supervisor forwards lines, wherever the agent is placed
    const bool reads = std::ranges::any_of(grid.agents, [&](const auto& each) {
      return kind_of(kinds, each.second).talks_to_person &&
             std::ranges::count(each.second.boxes, box) > 0;
    });
    return reads ? std::optional(agent::AgentId{1}) : std::nullopt;
  }
  const auto readers = who_talk_to_person(kinds, grid, box);
  if (readers.empty()) return std::nullopt;
  return box::address_of(grid, readers.front()).agent;
}

}  // namespace ovid::app
