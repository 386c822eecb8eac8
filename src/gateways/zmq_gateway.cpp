#include "gateways/zmq_gateway.hpp"

#include <utility>

#include <fmt/format.h>

#include "ovid/agent/effects.hpp"

namespace ovid::gateways {
namespace {

/// libzmq disconnects a client that announces a larger frame, without allocating it.
constexpr std::int64_t kFrameBytesMax = std::int64_t{4} << 20;
constexpr int kQueuedMessagesMax = 32;  // in libzmq, per client and direction
constexpr std::size_t kEnvelopeFramesMax = 8;
constexpr std::size_t kEnvelopeFrameBytesMax = 255;
constexpr std::size_t kRequestOverheadBytes = 256;
constexpr std::size_t kPeerBufferedBytesMax = std::size_t{32} << 20;
constexpr std::size_t kZmqBufferedBytesMax = std::size_t{256} << 20;
constexpr int kRequestsPerTurn = 1024;
constexpr std::chrono::milliseconds kSendRetry{10};

cluster::Result refusal(std::string reason) {
  return {cluster::Outcome::NotExecuted, std::move(reason)};
}

}  // namespace

ZmqGateway::Peer::Peer(ZmqGateway& gateway)
    : caller(gateway.calls_, gateway.agent_, [this, &gateway](cluster::Result result) {
        gateway.charge(*this, started.front(), result.text.size());
        started.front().result = std::move(result);
        collect_results();
      }) {}

void ZmqGateway::Peer::collect_results() {
  while (!started.empty() && started.front().result) done.push_back(started.pop_front());
}

ZmqGateway::ZmqGateway(zmq::context_t& context, const config::Gateway& gateway,
                       const net::Address& address, cluster::Calls& calls,
                       net::Authenticator& authenticator)
    : domain_("gateway " + gateway.name),
      agent_(gateway.to),
      calls_(calls),
      authenticator_(authenticator),
      socket_(context, zmq::socket_type::router) {
  socket_.set(zmq::sockopt::linger, 0);
  socket_.set(zmq::sockopt::router_mandatory, true);
  socket_.set(zmq::sockopt::maxmsgsize, kFrameBytesMax + net::kCurveOverheadBytes);
  socket_.set(zmq::sockopt::sndhwm, kQueuedMessagesMax);
  socket_.set(zmq::sockopt::rcvhwm, kQueuedMessagesMax);
  socket_.set(zmq::sockopt::backlog, 4096);
  net::keep_alive(socket_);
  if (!gateway.keys.empty()) {
    authenticator_.protect(socket_, domain_);
    handshakes_.emplace(context, socket_, fmt::format("gateway-{}", socket_.handle()),
                        net::kHandshakeFailureEvents);
  }
  net::bind_or_throw(socket_, address, "TCP");
}

net::Source::Wait ZmqGateway::wait(bool accepts_input) {
  return {socket_.get(zmq::sockopt::fd), accepts_input && has_work_ ? base::Time{} : retry_at_};
}

void ZmqGateway::read(const Turn& turn) {
  if (handshakes_)
    while (const auto event = handshakes_->next()) authenticator_.explain(domain_, *event);
  used_socket_ = turn.readable || has_work_;
  for (int left = kRequestsPerTurn; used_socket_ && turn.accepts_input && left > 0; --left)
    if (!receive_request()) break;
  for (auto each = peers_.begin(); each != peers_.end();) {
    Peer& peer = each->second;
    if (peer.gone || peer.buffered == 0) {
      buffered_ -= peer.buffered;
      each = peers_.erase(each);
      continue;
    }
    while (turn.accepts_input && peer.can_start()) {
      Request request = peer.waiting.pop_front();
      if (!request.result) peer.caller.call(std::move(request.body));
      peer.started.push_back(std::move(request));
    }
    peer.collect_results();
    ++each;
  }
}

bool ZmqGateway::receive_request() {
  zmq::message_t frame;
  if (!net::receive(socket_, frame)) return false;
  const std::string id(net::view_of(frame));
  Request request;
  bool delimited = false;
  bool valid = true;
  while (net::receive(socket_, frame) && frame.more()) {
    valid &= !delimited && request.envelope.size() < kEnvelopeFramesMax &&
             frame.size() <= kEnvelopeFrameBytesMax;
    if (!valid) continue;
    request.envelope.emplace_back(net::view_of(frame));
    delimited = frame.empty();
  }
  if (handshakes_ && !authenticator_.admits(domain_, frame)) return true;
  if (!delimited && !request.envelope.empty()) {
    valid = false;
    request.envelope.clear();
  }
  if (!valid)
    request.result = refusal("a request must be one frame, after an optional envelope");
  else if (frame.size() > agent::kContentsBytesMax)
    request.result =
        refusal(fmt::format("request exceeds the limit of {} bytes", agent::kContentsBytesMax));
  else
    request.body = net::view_of(frame);
  admit(id, std::move(request));
  return true;
}

/// A ROUTER socket cannot pause one client. Beyond the limits its requests are refused, and beyond
/// twice the limits, where even the refusals pile up, they are dropped.
void ZmqGateway::admit(const std::string& id, Request request) {
  Peer& peer = peers_.try_emplace(id, *this).first->second;
  const auto exceeds = [&](std::size_t factor) {
    return peer.buffered > factor * kPeerBufferedBytesMax ||
           (peer.buffered > 0 && buffered_ > factor * kZmqBufferedBytesMax);
  };
  if (exceeds(2))
    return authenticator_.warn(domain_ +
                               ": dropping the requests of a client with too many unread replies");
  if (exceeds(1)) {
    std::string().swap(request.body);
    request.result = refusal("too many unanswered requests");
  }
  charge(peer, request, kRequestOverheadBytes + request.body.size());
  for (const std::string& frame : request.envelope) charge(peer, request, frame.size());
  peer.waiting.push_back(std::move(request));
}

void ZmqGateway::charge(Peer& peer, Request& request, std::size_t bytes) {
  request.bytes += bytes;
  peer.buffered += bytes;
  buffered_ += bytes;
}

void ZmqGateway::send_replies(const std::string& id, Peer& peer) {
  const auto send = [this](std::string_view bytes, bool more) {
    zmq::message_t frame(bytes.data(), bytes.size());
    return net::send(socket_, frame, more);
  };
  while (!peer.done.empty()) {
    used_socket_ = true;
    const net::Sent sent = send(id, true);
    peer.gone = sent == net::Sent::NoPeer;
    if (sent != net::Sent::Yes) return;
    const Request request = peer.done.pop_front();
    for (const std::string& frame : request.envelope) send(frame, true);
    if (request.result->outcome != cluster::Outcome::Replied) {
      send("error", true);
      send(request.result->outcome == cluster::Outcome::Unknown ? "unknown" : "not-executed", true);
    }
    send(request.result->text, false);
    peer.buffered -= request.bytes;
    buffered_ -= request.bytes;
  }
}

void ZmqGateway::flush(base::Time now) {
  has_work_ = false;
  retry_at_ = base::kNever;
  for (auto& [id, peer] : peers_) {
    send_replies(id, peer);
    has_work_ |= peer.gone || peer.can_start();
    if (!peer.done.empty()) retry_at_ = now + kSendRetry;
  }
  if (!used_socket_) return;
  int events = ZMQ_POLLIN;  // stays so if a signal interrupts the call
  std::size_t size = sizeof events;
  zmq_getsockopt(socket_.handle(), ZMQ_EVENTS, &events, &size);
  has_work_ |= (events & ZMQ_POLLIN) != 0;
}

}  // namespace ovid::gateways
