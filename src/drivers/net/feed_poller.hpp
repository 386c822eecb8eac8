#pragma once

// Reads the feeds of boxes on any host through their mesh ports (Topic::Feed).

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "drivers/net/operator_client.hpp"

namespace ovid::net {

struct FeedChange {
  base::NodeId node;
  bool there = false;  ///< its feed was found; otherwise it was lost, or not found at first
  std::string why{};   ///< it is not there, if that is known
};

/// See FeedListener, which owns it.
class FeedPoller {
 public:
  FeedPoller(zmq::context_t& context, const std::map<base::NodeId, Member>& boxes,
             std::optional<KeyPair> key, const std::vector<std::string>& subscriptions);

  std::optional<std::string> next(base::Duration wait);
  std::vector<FeedChange> take_changes() { return std::exchange(changes_, {}); }

 private:
  struct Box {
    base::NodeId node;
    Member member;
    std::uint64_t request = 0;
    base::Time next_poll{};  // kNever while the request is open
    std::optional<bool> there{};
  };
  void take(const Response& response);

  OperatorClient client_;
  std::string subscriptions_;
  std::vector<Box> boxes_;
  std::deque<std::string> events_;
  std::vector<FeedChange> changes_;
};

}  // namespace ovid::net
