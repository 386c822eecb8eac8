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
  const auto for_pairs = [pairs = nodes_here * nodes_here](base::Duration least,
                                                           base::Duration each) {
    return std::max(least, std::min(each * pairs, kGrownMax));
  };
  Config config;
  config.self = self;
  config.nodes = nodes;
  config.silence = for_pairs(config.silence, kSilencePerPair);
  config.ping = config.silence / 2;
  config.hello = std::max(config.hello, kHelloPerNode * nodes_here);
  config.refused = for_pairs(config.refused, kRefusedPerPair);
  config.retry_max = for_pairs(config.retry_max, kRetryPerPair);
  config.mute = for_pairs(config.mute, kMutePerPair);
  config.connect_max = for_pairs(config.connect_max, kConnectPerPair);
  config.handshake_max = for_pairs(config.handshake_max, kHandshakePerPair);
  return config;
}

}  // namespace ovid::link
