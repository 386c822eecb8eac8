#pragma once

// The connections of the mesh port that hold reserved descriptors (ClientLimit). That port cannot
// refuse them as a gateway does, because any of them may be from a peer or an operator. So it keeps
// one for each peer, and the most recently active of the others.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "ovid/base/ids.hpp"

namespace ovid::net {

class OverflowConnections {
 public:
  bool empty() const { return connections_.empty(); }
  void accepted(int descriptor, std::string endpoint) {
    connections_[descriptor] = {std::move(endpoint), ++clock_};
  }
  void closed(int descriptor) { connections_.erase(descriptor); }

  /// A message has arrived, perhaps from a peer. Unknown descriptors are ignored.
  void heard(int descriptor, std::optional<base::NodeId> peer = std::nullopt) {
    const auto found = connections_.find(descriptor);
    if (found == connections_.end()) return;
    found->second.active_at = ++clock_;
    if (!peer || found->second.peer == peer) return;
    for (auto& [number, other] : connections_)
      if (other.peer == peer) other.peer.reset();
    found->second.peer = peer;
  }

  /// If more than `max` connections are not a peer's, removes the least recently active of them,
  /// and returns its descriptor and endpoint.
  std::optional<std::pair<int, std::string>> evict(int max) {
    const auto is_evictable = [](const auto& each) { return !each.second.peer; };
    if (std::ranges::count_if(connections_, is_evictable) <= max) return std::nullopt;
    auto evicted =
        connections_.extract(std::ranges::min_element(connections_, {}, [](const auto& each) {
          return std::pair(each.second.peer.has_value(), each.second.active_at);
        }));
    return std::pair(evicted.key(), std::move(evicted.mapped().endpoint));
  }

 private:
  struct Connection {
    std::string endpoint;
    std::uint64_t active_at = 0;
    std::optional<base::NodeId> peer{};
  };

  std::map<int, Connection> connections_;  // by descriptor
  std::uint64_t clock_ = 0;                // counts connections and messages
};

}  // namespace ovid::net
