#pragma once

// A leader's side of its group's channels: sends committed messages to the leaders of the peers,
// retransmits them, and notices peers that have fallen silent.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

/// Lives as long as one term. Borrows the committed machine.
class Transmitter {
 public:
  Transmitter(Context& box, const Machine& machine) : box_(box), machine_(machine) {}

  /// Whether the packet has to be logged.
  bool receive(const Packet& packet);
  /// Sends new messages, and in any case a packet to each of `wanted`.
  void send(const std::set<GroupId>& wanted);
  /// Sends heartbeats. Returns the peers whose sessions should expire.
  std::vector<GroupId> tick();

 private:
  struct Peer {
    std::optional<Leadership> leader{};
    Version routed = 0;
    std::uint64_t sent = 0;
    std::uint64_t acknowledged = 0;
    int silent_ticks = 0;
    int stalled_ticks = 0;  // since the last new acknowledgement
  };

  bool is_active() const;

  Context& box_;
  const Machine& machine_;
  std::map<GroupId, Peer> peers_;
};

}  // namespace ovid::cluster
