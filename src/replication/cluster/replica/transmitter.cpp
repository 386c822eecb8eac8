#include "replication/cluster/replica/transmitter.hpp"

#include <utility>

namespace ovid::cluster {
namespace {

/// Longer than a failover, which must not end a session.
constexpr int kSessionTimeoutTicks = 20;
constexpr int kRetransmitTicks = 5;

}  // namespace

bool Transmitter::is_active() const {
  return machine_.state().phase == Phase::Running || machine_.state().phase == Phase::Draining;
}

bool Transmitter::receive(const Packet& packet) {
  if (!is_active() || !machine_.wiring().peers.contains(packet.from)) return false;
  Peer& peer = peers_[packet.from];
  peer.silent_ticks = 0;
  if (std::exchange(peer.acknowledged, packet.received) != packet.received) peer.stalled_ticks = 0;
  return machine_.state().channels.is_news(machine_.wiring(), packet);
}

void Transmitter::send(const std::set<GroupId>& wanted) {
  if (!is_active()) return;
  const Channels& channels = machine_.state().channels;
  for (const auto& [group, name] : machine_.wiring().peers) {
    Peer& peer = peers_[group];
    const auto leader = leadership_of(box_.up, group);
    const bool is_new = std::exchange(peer.leader, leader) != leader;
    if (!leader) continue;
    Packet packet = channels.packet_for(machine_.wiring(), group, peer.sent);
    if (std::exchange(peer.routed, packet.routed) != packet.routed || is_new)
      packet = channels.packet_for(machine_.wiring(), group, 0);
    if (box_.settings.observer) box_.settings.observer->transmits(machine_, packet);
    if (packet.after == 0) peer.stalled_ticks = 0;
    if (!packet.messages.empty()) peer.sent = packet.messages.back().number;
    if (!packet.messages.empty() || is_new || wanted.contains(group))
      box_.post(leader->box, tagged(packet));
  }
}

std::vector<GroupId> Transmitter::tick() {
  std::vector<GroupId> expired;
  std::set<GroupId> all;
  for (const auto& [group, name] : machine_.wiring().peers) {
    all.insert(group);
    Peer& peer = peers_[group];
    if (++peer.stalled_ticks >= kRetransmitTicks) peer.sent = 0;
    const PeerSession& session = machine_.state().channels.session(group);
    const bool is_silent = ++peer.silent_ticks >= kSessionTimeoutTicks;
    if (is_silent) peer.silent_ticks = 0;
    if (session.up ? is_silent || !most_advanced(box_.up, group) : is_silent && session.expected)
      expired.push_back(group);
  }
  std::erase_if(peers_, [&](const auto& each) { return !all.contains(each.first); });
  send(all);
  return expired;
}

}  // namespace ovid::cluster
