#include "verify/sim/service/mesh_gate.hpp"

#include <string_view>
#include <utility>
#include <variant>

#include "core/base/fields.hpp"

namespace ovid::service_sim {
namespace {

constexpr std::string_view kAdmission = "admission";

}  // namespace

bool MeshGate::intercept(const agent::Event& event, agent::Effects& effects) {
  if (const auto* start = std::get_if<agent::Start>(&event)) place_ = start->self.agent;
  if (const auto* up = std::get_if<agent::PeerUp>(&event)) {
    links_[up->peer.value] = {};
    update(up->peer.value, effects);
    return true;
  }
  if (const auto* down = std::get_if<agent::PeerDown>(&event)) {
    set_up(down->peer.value, false, effects);
    links_.erase(down->peer.value);
    return true;
  }
  const auto* message = std::get_if<agent::Message>(&event);
  if (!message) return false;
  const cluster::BoxNumber box = message->from.node.value;
  Link& link = links_.at(box);
  if (!message->contents.starts_with(kAdmission)) return !link.is_up;
  base::FieldReader from(message->contents);
  from.word();
  if (const std::uint64_t peer = from.number(); std::exchange(link.peer, peer) != peer) {
    set_up(box, false, effects);
    if (link.own != 0 && peer != 0) announce(box, effects);
  }
  if (link.own != 0 && link.peer != 0 && from.number() == link.own) set_up(box, true, effects);
  return true;
}

void MeshGate::admit(std::set<cluster::BoxNumber> peers, agent::Effects& effects) {
  admitted_ = std::move(peers);
  for (const auto& [box, link] : links_) update(box, effects);
}

void MeshGate::update(cluster::BoxNumber box, agent::Effects& effects) {
  Link& link = links_.at(box);
  if (admitted_.contains(box) == (link.own != 0)) return;
  link.own = admitted_.contains(box) ? ++last_admission_ : 0;
  set_up(box, false, effects);
  announce(box, effects);
}

void MeshGate::announce(cluster::BoxNumber box, agent::Effects& effects) {
  const Link& link = links_.at(box);
  base::FieldWriter to;
  to.word(kAdmission).number(link.own).number(link.peer);
  effects.send(agent::Address{{box}, place_}, to.take());
}

void MeshGate::set_up(cluster::BoxNumber box, bool is_up, agent::Effects& effects) {
  if (std::exchange(links_.at(box).is_up, is_up) == is_up) return;
  if (is_up)
    supervisor_.step(agent::PeerUp{{box}}, effects);
  else
    supervisor_.step(agent::PeerDown{{box}}, effects);
}

}  // namespace ovid::service_sim
