#include "cluster/machine/wiring.hpp"

#include <utility>

namespace ovid::cluster {

Wiring::Wiring(Layout applied, GroupId id, const FindKind& find)
    : layout(std::move(applied)),
      group(id),
      plan(layout.groups.at(id)),
      agent(plan.agent == kController ? AgentSpec{} : layout.spec.agents.at(plan.agent)),
      find_kind(find) {
  std::set<std::string> connected;
  const auto connect = [&](const std::string& other, std::uint16_t port) {
    connected.insert(other);
    reserved_ports.insert(port);
  };
  for (const auto& [name, sender] : layout.spec.agents)
    for (const auto& [route, targets] : sender.routes)
      for (const RouteTarget& target : targets) {
        if (name == plan.agent) connect(target.agent, route);
        if (target.agent == plan.agent) connect(name, target.port);
      }
  for (const auto& [peer, other] : layout.groups)
    if (connected.contains(other.agent) && !other.restored && !plan.restored)
      peers[peer] = other.agent;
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
