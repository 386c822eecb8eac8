#include "compat/json/box/placement.hpp"

#include <cstdint>
#include <iterator>
#include <string_view>

#include <fmt/format.h>

#include "core/base/text_hash.hpp"

namespace ovid::box {

std::vector<config::PhysicalId> agents_of(const config::Configuration& grid, std::size_t box) {
  std::vector<config::PhysicalId> agents;
  for (const auto& [id, plan] : grid.agents)
    if (plan.box == box) agents.push_back(id);
  return agents;
}

agent::Address address_of(const config::Configuration& grid, config::PhysicalId agent) {
  const std::size_t box = grid.agents.at(agent).box;
  std::uint16_t place = kChatroomPlace.value;
  for (const auto& [id, plan] : grid.agents) {
    if (plan.box == box) ++place;
    if (id == agent) break;
  }
  return {{static_cast<std::uint16_t>(box)}, {place}};
}

RoutingTable routing_table(const config::Configuration& grid, config::PhysicalId agent) {
  RoutingTable table;
  for (const auto& [to, targets] : grid.agents.at(agent).routes)
    for (const config::Target& each : targets)
      table[{to.value}].push_back({address_of(grid, each.agent), {each.port}});
  return table;
}

std::string grid_name(const config::Configuration& grid) {
  std::string places;
  for (const config::Box& box : grid.boxes)
    fmt::format_to(std::back_inserter(places), "{} ", box.name);
  for (const auto& [id, plan] : grid.agents)
    fmt::format_to(std::back_inserter(places), "{} {} {} ", id.value, plan.type, plan.box);
  return fmt::format("boxes-{:016x}", base::fnv1a(places));
}

}  // namespace ovid::box
