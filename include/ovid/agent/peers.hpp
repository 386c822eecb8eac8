#pragma once
// Agents that know their peers: the instances of a set (`instances = N` in a service file), and the
// agents that are connected to one. They address each other by value instead of by route.

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/discard_counter.hpp"
#include "ovid/agent/state.hpp"
#include "ovid/config/attributes.hpp"

namespace ovid::agent {

/// Routes to peers are numbered from here to kFirstCallPort, around those that the file uses.
inline constexpr std::uint16_t kFirstPeerRoute = 16384;
/// So many messages wait for a peer that has not been reachable since the sender's start.
inline constexpr std::size_t kHeldMessagesMax = 16;

// The attributes that Ovid adds. The last three are lists with one item for each peer.
inline constexpr const char* kSetAttribute = "ovid.set";
inline constexpr const char* kInstanceAttribute = "ovid.instance";
inline constexpr const char* kPeerSetsAttribute = "ovid.peer_sets";
inline constexpr const char* kPeerIdsAttribute = "ovid.peer_ids";
inline constexpr const char* kPeerRoutesAttribute = "ovid.peer_routes";

/// An agent or a caller. A plain value, which may be kept to answer in a later step.
struct Peer {
  std::string set{};  ///< or the name of a single agent; empty for a caller or a numbered port
  int id = 0;         ///< from 1 within its set; 0 if it is no instance
  VirtualId route{};

  /// Whether it is a caller outside the service, who waits for one reply.
  bool is_call() const { return route.value >= kFirstCallPort; }
  std::string name() const { return id == 0 ? set : set + std::to_string(id); }
  auto operator<=>(const Peer&) const = default;
};

/// All agents that the attributes connect their owner to; an instance is among its own.
inline std::vector<Peer> peers_in(const config::Attributes& attributes) {
  std::vector<Peer> peers;
  if (!attributes.has(kPeerSetsAttribute)) return peers;
  for (const std::string& set : attributes.texts(kPeerSetsAttribute))
    peers.push_back(
        {set,
         static_cast<int>(attributes.numbers(kPeerIdsAttribute).at(peers.size())),
         {static_cast<std::uint16_t>(attributes.numbers(kPeerRoutesAttribute).at(peers.size()))}});
  return peers;
}

/// Override the handlers; each call is one step. The functions that act are valid only in a step.
class PeerAgent : public Agent {
 public:
  explicit PeerAgent(const config::Attributes& attributes) : all_(peers_in(attributes)) {
    if (!attributes.has(kSetAttribute)) return;
    set_ = attributes.text(kSetAttribute);
    id_ = static_cast<int>(attributes.number(kInstanceAttribute));
  }

  void step(const Event& event, Effects& step_effects) final {
    effects_ = &step_effects;
    if (const auto* start = std::get_if<Start>(&event)) {
      // A snapshot would not contain the held messages.
      if (!dynamic_cast<const Snapshotting*>(this))
        for (const Peer& each : all_) held_[each.route] = {};
      on_start(start->recovered.value_or(Recovered{}));
    } else if (const auto* delivery = std::get_if<Delivery>(&event)) {
      on_message(peer_at({delivery->port.value}), delivery->contents);
    } else if (const auto* timer = std::get_if<Timer>(&event)) {
      on_timer(timer->id);
    } else if (const auto* reach = std::get_if<Reach>(&event)) {
      if (const auto held = held_.extract(reach->to))
        for (const std::string& each : held.mapped()) step_effects.send(Route{reach->to}, each);
      on_reach(peer_at(reach->to), reach->agents > 0);
    }
    effects_ = nullptr;
  }

  /// What waits for the peers that have not been reachable yet. `ovid explore` compares it.
  const std::map<VirtualId, std::vector<std::string>>& held_messages() const { return held_; }

 protected:
  virtual void on_start(const Recovered& /*saved*/) {}
  virtual void on_message(const Peer& sender, std::string_view contents) = 0;
  virtual void on_timer(TimerId /*timer*/) {}
  /// What was sent to a peer that became unreachable may or may not have arrived.
  virtual void on_reach(const Peer& /*peer*/, bool /*is_reachable*/) {}

  /// From 1 to the number of instances; 0 if this agent is no instance.
  int id() const { return id_; }
  /// The instances of a set by id, or the single agent of this name. Throws std::invalid_argument
  /// unless the file connects this agent to it.
  std::vector<Peer> instances(std::string_view set) const {
    std::vector<Peer> found;
    for (const Peer& each : all_)
      if (each.set == set) found.push_back(each);
    if (!found.empty()) return found;
    throw std::invalid_argument(set.empty() ? "the agent needs `instances` in the service file"
                                            : "not connected to " + std::string(set));
  }
  /// Those of its own set, itself included.
  std::vector<Peer> instances() const { return instances(set_); }
  /// Throws std::out_of_range if its set has no such instance.
  Peer instance(int number) const { return instances().at(static_cast<std::size_t>(number - 1)); }
  /// The other instances of its set.
  std::vector<Peer> peers() const {
    std::vector<Peer> others = instances();
    others.erase(others.begin() + (id_ - 1));
    return others;
  }
  std::size_t majority() const { return instances().size() / 2 + 1; }

  /// For timers, saved state, the clock and the log.
  Effects& effects() const {
    if (!effects_) throw std::logic_error("an agent can act only in a step");
    return *effects_;
  }
  void send(const Peer& to, std::string_view contents) {
    const auto held = held_.find(to.route);
    if (held == held_.end())
      effects().send(Route{to.route}, contents);
    else if (held->second.size() < kHeldMessagesMax)
      held->second.emplace_back(contents);
    else
      report_discard(effects(), to.route);
  }
  void send(const std::vector<Peer>& to, std::string_view contents) {
    for (const Peer& each : to) send(each, contents);
  }
  /// To all instances of its set, itself included.
  void broadcast(std::string_view contents) { send(instances(), contents); }

 private:
  Peer peer_at(VirtualId route) const {
    const auto found = std::find_if(all_.begin(), all_.end(),
                                    [route](const Peer& each) { return each.route == route; });
    return found == all_.end() ? Peer{.route = route} : *found;
  }

  std::vector<Peer> all_;
  std::string set_;
  int id_ = 0;
  std::map<VirtualId, std::vector<std::string>> held_;  // for those that were not yet reachable
  Effects* effects_ = nullptr;
};

}  // namespace ovid::agent
