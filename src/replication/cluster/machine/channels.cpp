#include "replication/cluster/machine/channels.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "ovid/agent/peers.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kOutletFlightBytes = std::size_t{512} << 10;

std::size_t cost_of(const Queued& message) {
  return outlet_bytes_of(message.text);
}

void pop_message(Outlet& outlet) {
  outlet.bytes -= cost_of(outlet.queue.front());
  outlet.queue.pop_front();
  if (outlet.window > 0) --outlet.window;
  base::check(outlet.window <= outlet.queue.size(), "only queued messages are in flight");
  base::check(outlet.queue.empty() == (outlet.bytes == 0), "the bytes of an outlet add up");
}

bool has_sent_to(const Outlet& outlet, GroupId peer) {
  return outlet.window > 0 && outlet.group == peer;
}

}  // namespace

std::string Discard::explanation() const {
  switch (limit) {
    case Limit::Unacknowledged:
      return fmt::format(
          "at most {} MiB may be unacknowledged; send less at once, and more when the receiver "
          "replies",
          kOutletBytesMax >> 20);
    case Limit::Held:
      return fmt::format(
          "at most {} wait for a peer that has not been reachable yet; send the others once "
          "on_reach reports it",
          agent::kHeldMessagesMax);
    case Limit::Size:
      return fmt::format("a message has at most {} bytes; request less at once",
                         agent::kContentsBytesMax);
    case Limit::OneShard:
      break;
  }
  return "the keys of a message must belong to one shard; send a message for each key";
}

void Channels::rewire(const Wiring* before, const Wiring& wiring, std::uint64_t life) {
  if (before)
    for (const auto& [peer, name] : before->peers) {
      if (wiring.peers.contains(peer)) continue;
      end_session(*before, peer);
      sessions_.erase(peer);
    }
  std::map<std::string, Outlet> former = std::exchange(outlets_, {});
  for (const auto& [peer, name] : wiring.peers) {
    if (!sessions_.contains(peer)) sessions_[peer].own = {life, ++last_number_};
    outlets_.try_emplace(name, std::move(former[name]));
  }
  base::check(sessions_.size() == wiring.peers.size(), "there is one session for each peer");
}

void Channels::reset(const Wiring& wiring) {
  for (const auto& [peer, name] : wiring.peers) expire(wiring, peer);
  // A paused group is resumed once it is connected, so its new sessions are awaited like the first.
  for (auto& [peer, session] : sessions_) session.expected = wiring.plan.paused;
  reach_.clear();
}

void Channels::expire(const Wiring& wiring, GroupId peer) {
  end_session(wiring, peer);
  sessions_.at(peer).own.count = ++last_number_;
}

void Channels::end_session(const Wiring& wiring, GroupId peer) {
  PeerSession& session = sessions_.at(peer);
  session.up = false;
  // Groups that are paused together are resumed only once they reach each other.
  session.expected = wiring.plan.paused && wiring.layout.groups.at(peer).paused;
  session.received = 0;
  const std::string& name = wiring.peers.at(peer);
  Outlet& outlet = outlets_.at(name);
  outlet.reached = false;
  while (has_sent_to(outlet, peer)) pop_message(outlet);
  for (Queued& each : std::exchange(outlet.queue, {})) {
    if (outlet.queue.size() < outlet.window || wiring.layout.owner(name, each.slots).group != peer)
      outlet.queue.push_back(std::move(each));
    else
      outlet.bytes -= cost_of(each);
  }
}

std::uint64_t Channels::send(const Wiring& wiring, const RouteTarget& target, std::string text,
                             Level level, Discards& discards) {
  if (!outlets_.contains(target.agent)) return 0;
  Outlet& outlet = outlets_.at(target.agent);
  const Kind* kind = wiring.find_kind(wiring.layout.spec.agents.at(target.agent).type);
  const agent::SlotRange slots =
      kind && kind->slots_at_level ? kind->slots_at_level(text, level) : scope_of(kind, text).slots;
  if (!outlet.reached && !session(wiring.layout.owner(target.agent, slots).group).up) return 0;
  base::check(outlet.queue.empty() || outlet.queue.back().number <= last_number_,
              "message numbers ascend");
  outlet.queue.push_back({++last_number_, target.port, slots, std::move(text)});
  outlet.bytes += cost_of(outlet.queue.back());
  if (outlet.bytes <= kOutletBytesMax) return last_number_;
  discards[{Discard::Limit::Unacknowledged, target.agent}] += outlet.queue.size();
  for (const auto& [peer, name] : wiring.peers)
    if (name == target.agent) expire(wiring, peer);
  return 0;
}

bool Channels::reaches(const std::string& agent) const {
  const auto outlet = outlets_.find(agent);
  return outlet != outlets_.end() && outlet->second.reached;
}

std::optional<agent::Reach> Channels::changed_route(const Wiring& wiring) {
  for (const auto& [route, targets] : wiring.agent.routes) {
    int agents = 0;
    for (const RouteTarget& target : targets) agents += reaches(target.agent) ? 1 : 0;
    if (std::exchange(reach_[route], agents) != agents) return agent::Reach{{route}, agents};
  }
  return std::nullopt;
}

/// A loss is reported before the recovery from it.
std::optional<agent::Reach> Channels::next_reach(const Wiring& wiring) {
  if (const auto change = changed_route(wiring)) return change;
  for (auto& [name, outlet] : outlets_) {
    if (outlet.reached) continue;
    outlet.reached = true;
    for (const auto& [peer, other] : wiring.peers)
      if (other == name && !session(peer).up) outlet.reached = false;
  }
  return changed_route(wiring);
}

void Channels::route(const Wiring& wiring, Discards& discards) {
  const Layout& layout = wiring.layout;
  for (auto& [name, outlet] : outlets_)
    while (outlet.window < outlet.queue.size() && outlet.routed <= layout.version) {
      if (last_free_ && outlet.queue[outlet.window].number > *last_free_) break;
      const agent::SlotRange slots = outlet.queue[outlet.window].slots;
      const Assignment owner = layout.owner(name, slots);
      if (owner.moving || !session(owner.group).up || layout.groups.at(owner.group).paused) break;
      if (outlet.window > 0 &&
          (owner.slots != slots || owner.group != outlet.group || outlet.routed != layout.version))
        break;
      if (owner.slots != slots) {
        pop_message(outlet);
        ++discards[{Discard::Limit::OneShard, name}];
        continue;
      }
      outlet.group = owner.group;
      outlet.routed = layout.version;
      ++outlet.window;
    }
}

bool Channels::drained() const {
  return std::ranges::all_of(outlets_, [](const auto& each) { return each.second.queue.empty(); });
}

bool Channels::connected() const {
  return std::ranges::none_of(sessions_, [](const auto& each) { return each.second.expected; });
}

bool Channels::flushed(const Wiring& wiring) const {
  return std::ranges::all_of(outlets_, [&](const auto& each) {
    const std::deque<Queued>& queue = each.second.queue;
    if (each.second.window > 0 && wiring.layout.groups.at(each.second.group).fenced) return false;
    if (queue.empty() || queue.front().number > last_marked_) return true;
    const GroupId receiver = wiring.layout.owner(each.first, queue.front().slots).group;
    return wiring.layout.groups.at(receiver).fenced;
  });
}

Version Channels::oldest_accepted(const Wiring& wiring, GroupId peer) const {
  return std::max(wiring.plan.resharded, session(peer).redirected);
}

bool Channels::is_current(const Packet& packet) const {
  const PeerSession& known = session(packet.from);
  return packet.sender == known.peer && packet.receiver == known.own;
}

bool Channels::meet(const Wiring& wiring, const Packet& packet) {
  Side& known = sessions_.at(packet.from).peer;
  if (packet.sender.life == known.life) {
    if (packet.sender.count <= known.count) return false;
    end_session(wiring, packet.from);
  } else if (known.life != 0) {
    expire(wiring,
           packet.from);  // lives have no order, and a stale one must not revive its session
  }
  known = packet.sender;
  return true;
}

bool Channels::acknowledge(const Wiring& wiring, const Packet& packet) {
  if (!is_current(packet)) return false;
  Outlet& outlet = outlets_.at(wiring.peers.at(packet.from));
  while (has_sent_to(outlet, packet.from) && outlet.queue.front().number <= packet.received)
    pop_message(outlet);
  if (has_sent_to(outlet, packet.from) && packet.resharded > outlet.routed) {
    outlet.window = 0;
    outlet.routed = packet.resharded;
  }
  PeerSession& session = sessions_.at(packet.from);
  session.expected = false;
  return !std::exchange(session.up, true);
}

bool Channels::accept(const Wiring& wiring, const Packet& packet, const Numbered& message) {
  if (wiring.plan.paused) return false;  // the sender repeats the message
  PeerSession& from = sessions_.at(packet.from);
  if (packet.routed < oldest_accepted(wiring, packet.from) || packet.routed > wiring.layout.version)
    return false;
  if (!is_current(packet) || packet.after > from.received || message.number <= from.received)
    return false;
  if (wiring.has_lost(message.slots, packet.routed)) {
    from.redirected = wiring.plan.last_move;
    return false;
  }
  from.received = message.number;
  return true;
}

bool Channels::is_news(const Wiring& wiring, const Packet& packet) const {
  if (!is_current(packet)) return packet.sender != session(packet.from).peer;
  const Outlet& outlet = outlets_.at(wiring.peers.at(packet.from));
  return !session(packet.from).up || !packet.messages.empty() ||
         (has_sent_to(outlet, packet.from) &&
          (outlet.queue.front().number <= packet.received || packet.resharded > outlet.routed));
}

Packet Channels::packet_for(const Wiring& wiring, GroupId peer, std::uint64_t sent) const {
  const PeerSession& known = session(peer);
  const Outlet& outlet = outlets_.at(wiring.peers.at(peer));
  Packet packet{peer,         wiring.group,   known.own,
                known.peer,   known.received, oldest_accepted(wiring, peer),
                outlet.routed};
  if (!has_sent_to(outlet, peer) || wiring.plan.paused) return packet;
  packet.urgent = outlet.window > 16 || outlet.bytes > kOutletFlightBytes / 4 ||
                  wiring.layout.change ||
                  count_of(wiring.layout.groups.at(peer).slots) < agent::kHashSlots;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < outlet.window && bytes < kOutletFlightBytes; ++i) {
    const Queued& message = outlet.queue[i];
    bytes += cost_of(message);
    if (message.number <= sent)
      packet.after = message.number;
    else
      packet.messages.push_back({message.number, message.port, message.text, message.slots});
  }
  return packet;
}

}  // namespace ovid::cluster
