#pragma once
// Listens to the feeds of several nodes, which may come and go.

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ovid/base/ids.hpp"
#include "platform/zeromq/feed_poller.hpp"
#include "platform/zeromq/monitor.hpp"
#include "platform/zeromq/zmq.hpp"

namespace ovid::net {

/// Used by one thread. The context is borrowed.
class FeedListener {
 public:
  /// `endpoints`: where the feeds are. Subscriptions: see feed/topics.hpp.
  FeedListener(zmq::context_t& context, const std::map<base::NodeId, std::string>& endpoints,
               const std::vector<std::string>& subscriptions);
  /// Through the mesh ports of these boxes, with a key if they use keys. Boxes that the
  /// directory adds get node ids above those given.
  FeedListener(zmq::context_t& context, const std::map<base::NodeId, Member>& boxes,
               std::optional<KeyPair> key, const std::vector<std::string>& subscriptions,
               std::optional<BoxDirectory> directory);

  /// The next event, a JSON object; nullopt if there is none within `longest`.
  std::optional<std::string> next(std::chrono::milliseconds longest);

  using Change = FeedChange;
  /// What has become of the feeds since the last call.
  std::vector<Change> take_changes();

 private:
  std::optional<FeedPoller> poller_;
  zmq::socket_t socket_;  // a SUB
  Monitor monitor_;
  std::map<std::string, base::NodeId> nodes_;          // by endpoint
  std::map<base::NodeId, std::optional<bool>> there_;  // nullopt: not known yet
};

}  // namespace ovid::net
