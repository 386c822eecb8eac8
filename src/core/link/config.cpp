#include "core/link/config.hpp"

#include <algorithm>

namespace ovid::link {
namespace {

/// How much the first pause between greetings grows with each node on the same machine.
constexpr base::Duration kHelloPerNode = 10ms;

/// How much the other waits grow with each pair of nodes on the same machine. What a node does
/// again and again for each peer, k nodes do k * k times. Without longer waits, pings and attempts
/// to connect to nodes that have yet to start would keep two processors busy with 200 nodes.
constexpr base::Duration kSilencePerPair = 140us;
constexpr base::Duration kRefusedPerPair = 50us;
constexpr base::Duration kRetryPerPair = 250us;
constexpr base::Duration kMutePerPair = 250us;
constexpr base::Duration kConnectPerPair = 250us;
constexpr base::Duration kHandshakePerPair = 500us;
constexpr base::Duration kGrownMax = 1min;

}  // namespace

Config Config::for_grid(base::NodeId self, int nodes, int nodes_here) {
  Config config;
  config.self = self;
  config.nodes = nodes;
  config.scale(nodes_here);
  return config;
}

void Config::scale(int nodes_here) {
  const auto for_pairs = [pairs = nodes_here * nodes_here](base::Duration least,
                                                           base::Duration each) {
    return std::max(least, std::min(each * pairs, kGrownMax));
  };
  const Config least;
  silence = for_pairs(least.silence, kSilencePerPair);
  ping = silence / 2;
  hello = std::max(least.hello, kHelloPerNode * nodes_here);
  refused = for_pairs(least.refused, kRefusedPerPair);
  retry_max = for_pairs(least.retry_max, kRetryPerPair);
  mute = for_pairs(least.mute, kMutePerPair);
  connect_max = for_pairs(least.connect_max, kConnectPerPair);
  handshake_max = for_pairs(least.handshake_max, kHandshakePerPair);
}

}  // namespace ovid::link
