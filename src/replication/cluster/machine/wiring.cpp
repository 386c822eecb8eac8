#include "replication/cluster/machine/wiring.hpp"

#include <algorithm>
#include <utility>

namespace ovid::cluster {
namespace {

/// Calls visit(other agent, route or port of this agent) for each route from or to this one.
template <typename Visit>
void for_each_connection(const Spec& spec, const std::string& agent, const Visit& visit) {
  for (const auto& [name, sender] : spec.agents)
    for (const auto& [route, targets] : sender.routes)
      for (const RouteTarget& target : targets) {
        if (name == agent) visit(target.agent, route);
        if (target.agent == agent) visit(name, target.port);
      }
}

}  // namespace

Wiring::Wiring(Layout applied, GroupId id, const FindKind& find)
    : layout(std::move(applied)),
      group(id),
      plan(layout.groups.at(id)),
      agent(plan.agent == kController ? AgentSpec{} : layout.spec.agents.at(plan.agent)),
      find_kind(find),
      served_slots(layout.move && layout.move->from == group
                       ? without(plan.slots, {layout.move->slots})
                       : plan.slots) {
  std::set<std::string> connected;
  for_each_connection(layout.spec, plan.agent, [&](const std::string& other, std::uint16_t port) {
    connected.insert(other);
    reserved_ports.insert(port);
  });
  for (const auto& [peer, other] : layout.groups)
    if (connected.contains(other.agent) && !other.restored && !plan.restored)
      peers[peer] = other.agent;
}

bool Wiring::has_lost(agent::SlotRange slots, Version routed) const {
  if (routed >= plan.last_move) return false;
  const std::optional<SlotMove>& move = layout.move;
  return !covers(plan.slots, slots) || (move && move->from == group && overlap(move->slots, slots));
}

bool Wiring::redirects(agent::SlotRange slots, Version routed) const {
  return routed < plan.resharded || has_lost(slots, routed);
}

bool Wiring::accepts_datagram(agent::SlotRange slots) const {
  return !plan.fenced && !plan.paused && covers(plan.slots, slots) && !has_lost(slots, 0);
}

bool Wiring::awaits_import(Version move, Version imported) const {
  return layout.move && layout.move->id == move && imported != move;
}

SlotSet Wiring::held_slots(Version imported) const {
  const std::optional<SlotMove>& move = layout.move;
  return move && move->id == imported ? with(plan.slots, move->slots) : plan.slots;
}

Layout layout_for(const Layout& layout, GroupId group) {
  const std::string& name = layout.groups.at(group).agent;
  if (name == kController) return layout;
  std::set<std::string> connected;
  for_each_connection(layout.spec, name,
                      [&](const std::string& other, std::uint16_t) { connected.insert(other); });
  Layout part{.grid = layout.grid, .version = layout.version};
  if (layout.scripts_off.contains(name)) part.scripts_off.insert(name);
  bool is_changing = false;
  for (const auto& [id, plan] : layout.groups) {
    const bool replaces_it = plan.restored && plan.agent == name;
    if (id != group && !replaces_it && !connected.contains(plan.agent)) continue;
    part.groups.emplace(id, plan);
    part.spec.agents.try_emplace(plan.agent, layout.spec.agents.at(plan.agent));
    is_changing |= plan.restored || plan.fenced;
  }
  const auto concerns = [&](const std::optional<SlotMove>& move) {
    return move && (part.groups.contains(move->from) || part.groups.contains(move->to));
  };
  if (concerns(layout.move)) part.move = layout.move;
  if (concerns(layout.handover)) part.handover = layout.handover;
  if (layout.change && (is_changing || part.move || part.handover)) part.change.emplace();
  return part;
}

bool differ(const Layout& one, Layout other) {
  other.version = one.version;
  return one != other;
}

bool needs_restart(const AgentSpec& before, const AgentSpec& after) {
  return before.attributes != after.attributes ||
         std::ranges::any_of(before.routes, [&](const auto& route) {
           return !after.routes.contains(route.first) ||
                  after.routes.at(route.first) != route.second;
         });
}

agent::Scope scope_of(const Kind* kind, std::string_view message) try {
  if (!kind || !kind->traits.scope) return {};
  const agent::Scope scope = kind->traits.scope(message);
  return scope.slots.first < scope.slots.end && scope.slots.end <= agent::kHashSlots
             ? scope
             : agent::Scope();
} catch (const std::exception&) {
  return {};
}

}  // namespace ovid::cluster
