#pragma once

// Reads the feeds of boxes on any host through their mesh ports (Topic::Feed).

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "platform/zeromq/operator_client.hpp"

namespace ovid::net {

struct FeedChange {
  base::NodeId node;
  bool there = false;    ///< its feed was found; otherwise it was lost, or not found at first
  std::string why{};     ///< it is not there, if that is known
  std::string box{};     ///< the name of a box of a service
  bool removed = false;  ///< from the service, so nobody waits for it any more
};

/// Follows the boxes of a service as it changes. Its request goes to one box after another.
struct BoxDirectory {
  std::function<std::string(const Member&)> request;
  /// The boxes to poll from now on; nullopt if the response has no news.
  std::function<std::optional<std::vector<Member>>(const Response&)> boxes;
};

/// See FeedListener, which owns it.
class FeedPoller {
 public:
  FeedPoller(zmq::context_t& context, const std::map<base::NodeId, Member>& boxes,
             std::optional<KeyPair> key, const std::vector<std::string>& subscriptions,
             std::optional<BoxDirectory> directory);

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
  void ask_directory();
  void replace_boxes(const std::vector<Member>& members);

  OperatorClient client_;
  std::string subscriptions_;
  std::vector<Box> boxes_;
  std::uint16_t next_node_ = 0;
  std::optional<BoxDirectory> directory_;
  std::uint64_t directory_request_ = 0;
  base::Time next_lookup_{};  // kNever while the request is open
  std::size_t asked_ = 0;     // the place in boxes_ of the last one
  std::deque<std::string> events_;
  std::vector<FeedChange> changes_;
};

}  // namespace ovid::net
