#include "platform/zeromq/feed_listener.hpp"

#include "core/base/check.hpp"

namespace ovid::net {
namespace {

/// Milliseconds between two attempts to connect to an absent node.
constexpr int kRetryMs = 200;
/// A program that is no feed may say nothing at all.
constexpr int kHandshakeMs = 1000;
/// Events that wait to be read, for each node.
constexpr int kUnreadMax = 100000;

}  // namespace

FeedListener::FeedListener(zmq::context_t& context,
                           const std::map<base::NodeId, std::string>& endpoints,
                           const std::vector<std::string>& subscriptions)
    : socket_(context, zmq::socket_type::sub),
      monitor_(context, socket_, "feed.listener",
               ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED) {
  socket_.set(zmq::sockopt::linger, 0);
  socket_.set(zmq::sockopt::rcvhwm, kUnreadMax);
  socket_.set(zmq::sockopt::reconnect_ivl, kRetryMs);
  socket_.set(zmq::sockopt::handshake_ivl, kHandshakeMs);
  for (const std::string& each : subscriptions) socket_.set(zmq::sockopt::subscribe, each);
  for (const auto& [node, endpoint] : endpoints) {
    nodes_.emplace(endpoint, node);
    there_.emplace(node, std::nullopt);
    connect_to(socket_, endpoint);
  }
}

FeedListener::FeedListener(zmq::context_t& context, const std::map<base::NodeId, Member>& boxes,
                           std::optional<KeyPair> key,
                           const std::vector<std::string>& subscriptions,
                           std::optional<BoxDirectory> directory)
    : FeedListener(context, {}, {}) {
  poller_.emplace(context, boxes, std::move(key), subscriptions, std::move(directory));
}

std::optional<std::string> FeedListener::next(std::chrono::milliseconds longest) {
  if (poller_) return poller_->next(longest);
  zmq::message_t topic;
  if (!receive(socket_, topic)) {
    zmq_pollitem_t item{socket_.handle(), 0, ZMQ_POLLIN, 0};
    if (zmq_poll(&item, 1, longest.count()) <= 0 || !receive(socket_, topic)) return std::nullopt;
  }
  zmq::message_t part;
  std::string object;
  for (bool more = topic.more(); more; more = part.more()) {
    base::check(receive(socket_, part), "libzmq delivers messages whole");
    object = view_of(part);
  }
  return object;
}

std::vector<FeedListener::Change> FeedListener::take_changes() {
  if (poller_) return poller_->take_changes();
  std::vector<Change> changes;
  while (const auto event = monitor_.next()) {
    const auto node = nodes_.find(event->endpoint);
    if (node == nodes_.end()) continue;
    const bool there = event->kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED;
    std::optional<bool>& known = there_[node->second];
    if (known != there) changes.push_back({node->second, there});
    known = there;
  }
  return changes;
}

}  // namespace ovid::net
