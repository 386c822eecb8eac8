#include "replication/config/service/instances.hpp"

#include "core/base/text_hash.hpp"
#include "ovid/agent/peers.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::config {

void PeerWiring::add_instance(PhysicalId agent, const std::string& set, int id) {
  instances_[agent] = {set, id};
  for (const auto& [other, place] : instances_)
    if (place.first == set) connect(agent, other);
}

void PeerWiring::connect(PhysicalId one, PhysicalId other) {
  peers_[one].insert(other);
  peers_[other].insert(one);
}

void PeerWiring::write(Configuration& service) {
  for (const auto& [id, plan] : service.agents)
    for (const auto& [route, targets] : plan.routes)
      for (const Target& target : targets) {
        if (target.port != kSendersPort && !is_instance(target.agent)) continue;
        connect(id, target.agent);
        if (target.port != kSendersPort) senders_[target.agent][target.port].insert(id);
      }
  number_agents(service);
  for (const auto& [id, peers] : peers_) {
    AgentPlan& plan = service.agents.at(id);
    const std::uint16_t own = numbers_.at(id);
    for (auto& [route, targets] : plan.routes)
      for (Target& target : targets)
        if (target.port == kSendersPort) target.port = own;
    for (const PhysicalId peer : peers) plan.routes[{numbers_.at(peer)}] = {{peer, own}};
    for (const auto& [port, senders] : senders_[id])
      if (senders.size() == 1) plan.routes.insert({{port}, {{*senders.begin(), own}}});
    describe(service, id, plan.attributes);
  }
}

void PeerWiring::number_agents(const Configuration& service) {
  constexpr std::uint64_t kNumbers = agent::kFirstCallPort - agent::kFirstPeerRoute;
  std::set<std::uint16_t> taken;
  for (const auto& [id, plan] : service.agents)
    for (const auto& [route, targets] : plan.routes) {
      taken.insert(route.value);
      for (const Target& target : targets) taken.insert(target.port);
    }
  // A file is too short to use up all numbers.
  for (const auto& [id, peers] : peers_)
    for (std::uint64_t hash = base::fnv1a(service.agents.at(id).name);; ++hash) {
      numbers_[id] = static_cast<std::uint16_t>(agent::kFirstPeerRoute + hash % kNumbers);
      if (taken.insert(numbers_[id]).second) break;
    }
}

void PeerWiring::describe(const Configuration& service, PhysicalId agent,
                          Attributes& attributes) const {
  if (const auto own = instances_.find(agent); own != instances_.end()) {
    attributes.set(agent::kSetAttribute, own->second.first);
    attributes.set(agent::kInstanceAttribute, std::int64_t{own->second.second});
  }
  std::vector<std::string> sets;
  std::vector<std::int64_t> ids;
  std::vector<std::int64_t> routes;
  for (const PhysicalId peer : peers_.at(agent)) {
    sets.push_back(is_instance(peer) ? instances_.at(peer).first : service.agents.at(peer).name);
    ids.push_back(is_instance(peer) ? instances_.at(peer).second : 0);
    routes.push_back(numbers_.at(peer));
  }
  attributes.set(agent::kPeerSetsAttribute, sets);
  attributes.set(agent::kPeerIdsAttribute, ids);
  attributes.set(agent::kPeerRoutesAttribute, routes);
}

}  // namespace ovid::config
