#include "runtime/gateways/zmq_gateway.hpp"

#include <utility>
#include <vector>

#include <fmt/format.h>

namespace ovid::gateways {
namespace {

/// libzmq disconnects a client that announces a larger frame, without allocating it.
constexpr std::int64_t kFrameBytesMax = std::int64_t{4} << 20;
constexpr int kQueuedMessagesMax = 32;  // in libzmq, per client and direction
constexpr std::size_t kFramesMax = 16;  // more than any valid request has
constexpr int kRequestsPerTurn = 1024;
constexpr std::chrono::milliseconds kSendRetry{10};
constexpr int kShutdownLingerMs = 100;  // for the replies that libzmq has not sent yet

}  // namespace

ZmqGateway::ZmqGateway(zmq::context_t& context, const config::Gateway& gateway,
                       const net::Address& address, cluster::Calls& calls,
                       net::Authenticator& authenticator, net::ClientLimit limit)
    : domain_("gateway " + gateway.name),
      requires_keys_(gateway.requires_keys()),
      authenticator_(authenticator),
      limit_(limit),
      socket_(context, zmq::socket_type::router),
      monitor_(context, socket_, fmt::format("gateway-{}", socket_.handle()),
               RoutingIds::kEvents | (requires_keys_ ? net::kHandshakeFailureEvents : 0)),
      sessions_(calls, gateway.to,
                [this](const std::string& text) { authenticator_.warn(domain_ + ": " + text); }) {
  socket_.set(zmq::sockopt::linger, 0);
  socket_.set(zmq::sockopt::router_mandatory, true);
  socket_.set(zmq::sockopt::router_handover, true);
  socket_.set(zmq::sockopt::maxmsgsize, kFrameBytesMax + net::kCurveOverheadBytes);
  socket_.set(zmq::sockopt::sndhwm, kQueuedMessagesMax);
  socket_.set(zmq::sockopt::rcvhwm, kQueuedMessagesMax);
  socket_.set(zmq::sockopt::backlog, 4096);
  net::keep_alive(socket_);
  // A box without a key cannot use CURVE. With an empty list, it drops every message instead.
  if (!gateway.keys.empty() || (requires_keys_ && authenticator_.has_key()))
    authenticator_.protect(socket_, domain_);
  epoll_.watch(socket_.get(zmq::sockopt::fd), 0);
  epoll_.watch(monitor_.descriptor(), 0);
  read_monitor({});  // arms its descriptor
  net::bind_or_throw(socket_, address, "TCP");
}

net::Source::Wait ZmqGateway::wait(bool accepts_input) {
  return {epoll_.descriptor(), accepts_input && has_work_ ? base::Time{} : retry_at_};
}

void ZmqGateway::shut_down() {
  socket_.set(zmq::sockopt::linger, kShutdownLingerMs);
  has_work_ = true;
  sessions_.shut_down();
}

bool ZmqGateway::is_delivering(base::Time now) {
  bool any = false;
  for (auto& [descriptor, progress] : connections_)
    if (progress.is_delivering(descriptor, now))
      any = true;
    else if (progress.has_undelivered())
      authenticator_.warn(domain_ + ": " + kUndeliveredWarning);
  return any;
}

void ZmqGateway::read_monitor(base::Time now) {
  while (const auto event = monitor_.next()) {
    routing_ids_.observe(*event, now);
    const int descriptor = static_cast<int>(event->value);
    if (event->kind == ZMQ_EVENT_ACCEPTED && limit_.admits(descriptor)) {
      connections_[descriptor] = {};
    } else if (event->kind == ZMQ_EVENT_ACCEPTED) {
      net::disconnect_accepted(descriptor, event->endpoint);
      authenticator_.warn(domain_ + ": " + kTooManyClientsWarning);
    }
    if (event->kind == ZMQ_EVENT_DISCONNECTED) connections_.erase(descriptor);
    if ((event->kind & net::kHandshakeFailureEvents) != 0) authenticator_.explain(domain_, *event);
  }
}

void ZmqGateway::read(const Turn& turn) {
  if (turn.readable) {
    epoll_.ready();
    read_monitor(turn.now);
  }
  used_socket_ = turn.readable || has_work_;
  if (!turn.accepts_input) return;
  for (int left = kRequestsPerTurn; reads_ && used_socket_ && left > 0; --left)
    if (!receive_request(turn.now)) break;
  sessions_.run();
  routing_ids_.forget_all_but(sessions_);
}

bool ZmqGateway::receive_request(base::Time now) {
  zmq::message_t frame;
  if (!net::receive(socket_, frame)) {
    routing_ids_.emptied();
    return false;
  }
  const std::string id(net::view_of(frame));
  std::vector<zmq::message_t> envelope;
  while (net::receive(socket_, frame) && frame.more())
    if (envelope.size() < kFramesMax) envelope.push_back(std::move(frame));
  if (requires_keys_ && !authenticator_.admits(domain_, frame)) return true;
  if (RoutingIds::is_chosen(id)) read_monitor(now);
  if (routing_ids_.received(id, frame)) sessions_.disconnect(id);
  ZmqSessions::Frames frames;
  for (const zmq::message_t& each : envelope) frames.push_back(net::view_of(each));
  frames.push_back(net::view_of(frame));
  sessions_.receive(id, frames);
  return true;
}

ZmqSessions::Sent ZmqGateway::send_reply(const std::string& id, const ZmqSessions::Frames& frames,
                                         base::Time now) {
  using Sent = ZmqSessions::Sent;
  const auto send = [this](std::string_view bytes, bool more) {
    zmq::message_t frame(bytes.data(), bytes.size());
    return net::send(socket_, frame, more);
  };
  if (RoutingIds::is_chosen(id)) {
    read_monitor(now);
    if (const Sent allowed = routing_ids_.route(id, now); allowed != Sent::Yes) return allowed;
  }
  used_socket_ = true;
  if (const net::Sent sent = send(id, true); sent != net::Sent::Yes)
    return sent == net::Sent::NoPeer ? Sent::Gone : Sent::Later;
  for (const std::string_view& each : frames) send(each, &each != &frames.back());
  return Sent::Yes;
}

void ZmqGateway::flush(base::Time now) {
  const bool replies_left =
      sessions_.flush([this, now](const std::string& id, const ZmqSessions::Frames& frames) {
        return send_reply(id, frames, now);
      });
  retry_at_ = replies_left ? now + kSendRetry : base::kNever;
  has_work_ = sessions_.can_run();
  if (!used_socket_) return;
  const int events = net::events_of(socket_);
  has_work_ |= reads_ && (events & ZMQ_POLLIN) != 0;
}

}  // namespace ovid::gateways
