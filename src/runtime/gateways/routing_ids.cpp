#include "runtime/gateways/routing_ids.hpp"

#include <algorithm>
#include <chrono>

#include <sys/stat.h>

#include "platform/zeromq/reply_stream.hpp"

namespace ovid::gateways {
namespace {

/// A new connection reveals its id only with its first request; replies wait this long for it. A
/// REQ socket that asks later discards what has arrived in the meantime.
constexpr std::chrono::milliseconds kHandoverTime{100};

/// All frames of a connection share one table of properties.
const void* properties_of(zmq::message_t& frame) {
  return zmq_msg_gets(frame.handle(), "Peer-Address");
}

/// 0 if the descriptor is not an open socket.
ino_t socket_of(int descriptor) {
  struct stat status {};
  return fstat(descriptor, &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

}  // namespace

void RoutingIds::observe(const net::MonitorEvent& event, base::Time now) {
  const int descriptor = static_cast<int>(event.value);
  if (event.kind == ZMQ_EVENT_ACCEPTED) {
    silent_[descriptor] = now + kHandoverTime;
  } else if (event.kind == ZMQ_EVENT_DISCONNECTED) {
    silent_.erase(descriptor);
    closed_.insert(descriptor);
  }
}

bool RoutingIds::received(const std::string& id, zmq::message_t& frame) {
  const int descriptor = net::descriptor_of(frame);
  if (!closed_.contains(descriptor)) silent_.erase(descriptor);
  if (!is_chosen(id)) return false;
  const auto [known, is_first] = connections_.try_emplace(id);
  if (!is_first && properties_of(known->second.frame) == properties_of(frame)) return false;
  known->second = {zmq::message_t(), descriptor, socket_of(descriptor)};
  known->second.frame.copy(frame);
  return !is_first;
}

ZmqSessions::Sent RoutingIds::route(const std::string& id, base::Time now) {
  using Sent = ZmqSessions::Sent;
  Connection& connection = connections_.at(id);
  std::erase_if(silent_, [now](const auto& each) { return each.second <= now; });
  if (silent_.empty()) {
    connection.held_until = base::kNever;
  } else {
    // A steady stream of idle connections must not starve this client.
    if (connection.held_until <= now - kHandoverTime) connection.held_until = base::kNever;
    connection.held_until = std::min(connection.held_until, now + kHandoverTime);
    if (now < connection.held_until) return Sent::Later;
  }
  const bool open = connection.socket != 0 && socket_of(connection.descriptor) == connection.socket;
  return open ? Sent::Yes : Sent::Gone;
}

void RoutingIds::forget_all_but(const ZmqSessions& sessions) {
  std::erase_if(connections_, [&](const auto& each) { return !sessions.has_session(each.first); });
}

}  // namespace ovid::gateways
