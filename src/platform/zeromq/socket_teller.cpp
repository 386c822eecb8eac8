#include "platform/zeromq/socket_teller.hpp"

#include <cerrno>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/wire/envelope.hpp"

namespace ovid::net {
namespace {

using observe::PeerKnownBy;
using observe::SocketEvent;
using observe::SocketRole;

/// What the value of an event is.
enum class Value : std::uint8_t { None, Descriptor, Error, LastError, ProtocolError, ZapStatus };

struct Kind {
  int event;
  std::string_view name;  // as in the man page
  Value value;
};

constexpr Kind kKinds[] = {
    {ZMQ_EVENT_CONNECTED, "connected", Value::Descriptor},
    {ZMQ_EVENT_CONNECT_DELAYED, "connect_delayed", Value::None},
    {ZMQ_EVENT_LISTENING, "listening", Value::Descriptor},
    {ZMQ_EVENT_BIND_FAILED, "bind_failed", Value::Error},
    {ZMQ_EVENT_ACCEPTED, "accepted", Value::Descriptor},
    {ZMQ_EVENT_ACCEPT_FAILED, "accept_failed", Value::Error},
    {ZMQ_EVENT_CLOSED, "closed", Value::Descriptor},
    {ZMQ_EVENT_CLOSE_FAILED, "close_failed", Value::Error},
    {ZMQ_EVENT_DISCONNECTED, "disconnected", Value::Descriptor},
    {ZMQ_EVENT_HANDSHAKE_SUCCEEDED, "handshake_succeeded", Value::None},
    {ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL, "handshake_failed_no_detail", Value::LastError},
    {ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL, "handshake_failed_protocol", Value::ProtocolError},
    {ZMQ_EVENT_HANDSHAKE_FAILED_AUTH, "handshake_failed_auth", Value::ZapStatus},
};

/// What the other side did wrong in the handshake (zmq_socket_monitor(3)).
std::string protocol_error(std::uint32_t code) {
  switch (code) {
    case ZMQ_PROTOCOL_ERROR_ZMTP_UNEXPECTED_COMMAND:
      return "unexpected command";
    case ZMQ_PROTOCOL_ERROR_ZMTP_INVALID_SEQUENCE:
      return "a message with a nonce that is not new";
    case ZMQ_PROTOCOL_ERROR_ZMTP_KEY_EXCHANGE:
      return "key exchange failed";
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_UNSPECIFIED:
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_MESSAGE:
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_HELLO:
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_INITIATE:
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_ERROR:
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_READY:
    case ZMQ_PROTOCOL_ERROR_ZMTP_MALFORMED_COMMAND_WELCOME:
      return "malformed command";
    case ZMQ_PROTOCOL_ERROR_ZMTP_INVALID_METADATA:
      return "invalid metadata, for example a type of socket that does not fit";
    case ZMQ_PROTOCOL_ERROR_ZMTP_CRYPTOGRAPHIC:
      return "cannot decrypt, for example because of a wrong key";
    case ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH:
      return "another security mechanism";
    default:
      return fmt::format("error {:#x} of the protocol", code);
  }
}

/// libzmq reports the errno of its I/O thread, which it sets to EPIPE after an orderly close. After
/// a timeout, errno is left over from an unrelated call.
std::string handshake_error(std::uint32_t last_error) {
  if (last_error == EPIPE) return "closed by the other side";
  return last_error == ECONNRESET ? "reset by the other side" : "timed out";
}

void set_value(SocketEvent& to, Value what, std::uint32_t value) {
  switch (what) {
    case Value::None:
      return;
    case Value::Descriptor:
      to.descriptor = static_cast<std::int32_t>(value);
      return;
    case Value::Error:
      to.error = zmq_strerror(static_cast<int>(value));
      return;
    case Value::LastError:
      to.error = handshake_error(value);
      return;
    case Value::ProtocolError:
      to.error = protocol_error(value);
      return;
    case Value::ZapStatus:
      to.error = fmt::format("ZAP status {}", value);
      return;
  }
}

void set_peer(SocketEvent& to, PeerKnownBy how, const KnownPeer& peer) {
  to.peer_known_by = how;
  to.peer = peer.id;
  to.incarnation = peer.incarnation;
  to.epoch = peer.epoch;
}

/// Whether an event describes something that did not happen to this socket:
/// - The links redial, so the retry that libzmq announces never takes place (kReconnectNever).
/// - A monitor stops only when it is replaced, or when nobody subscribes any more.
/// - A STREAM socket has no handshake, but libzmq reports a failed one whenever a client closes.
bool is_spurious(SocketRole socket, const MonitorEvent& event) {
  return event.kind == ZMQ_EVENT_CONNECT_RETRIED || event.kind == ZMQ_EVENT_MONITOR_STOPPED ||
         (socket == SocketRole::Clients && event.kind == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL);
}

/// Without a peer.
SocketEvent socket_event_of(SocketRole socket, const MonitorEvent& event) {
  SocketEvent told;
  told.socket = socket;
  told.endpoint = event.endpoint;
  told.what = fmt::format("event {:#x}", event.kind);
  for (const Kind& each : kKinds) {
    if (each.event != event.kind) continue;
    told.what = each.name;
    set_value(told, each.value, event.value);
  }
  return told;
}

}  // namespace

SocketWatch::SocketWatch(zmq::context_t& context, zmq::socket_t& socket, SocketRole role,
                         observe::Stream& stream)
    : context_(context), socket_(socket), role_(role), stream_(stream) {
  tell();
}

void SocketWatch::tell() try {
  if (!listens() && !limit_) return monitor_.reset();
  const int events = listens() ? ZMQ_EVENT_ALL : ZMQ_EVENT_ACCEPTED;
  if (!monitor_)
    monitor_.emplace(context_, socket_, std::string(observe::text_of(role_)), events);
  else if (events != events_)
    monitor_->change(events);
  events_ = events;
  while (const auto event = monitor_->next()) {
    const int accepted = static_cast<int>(event->value);
    if (limit_ && event->kind == ZMQ_EVENT_ACCEPTED && !limit_->admits(accepted))
      disconnect_accepted(accepted, event->endpoint);
    if (listens() && !is_spurious(role_, *event)) stream_.tell(socket_event_of(role_, *event));
  }
} catch (const zmq::error_t&) {
  // There is no descriptor left for a monitor. The next turn tries again.
}

void SocketTeller::of_dialer(base::NodeId peer, const MonitorEvent& event) {
  if (!listens() || is_spurious(SocketRole::Peer, event)) return;
  SocketEvent told = socket_event_of(SocketRole::Peer, event);
  set_peer(told, PeerKnownBy::OwnDialer, present(peer).value_or(KnownPeer{peer}));
  stream_.tell(std::move(told));
}

void SocketTeller::of_port(const MonitorEvent& event) {
  if (!listens() || is_spurious(SocketRole::Mesh, event)) return;
  SocketEvent told = socket_event_of(SocketRole::Mesh, event);
  const int descriptor = static_cast<int>(told.descriptor.value_or(-1));
  if (const auto peer = accepted_.find(descriptor)) set_peer(told, PeerKnownBy::Message, *peer);
  if (event.kind == ZMQ_EVENT_ACCEPTED) accepted_.accepted(descriptor);
  if (event.kind == ZMQ_EVENT_DISCONNECTED || event.kind == ZMQ_EVENT_CLOSED)
    accepted_.closed(descriptor);
  stream_.tell(std::move(told));
}

void SocketTeller::heard(int descriptor, std::string_view envelope) {
  const auto decoded = wire::decode_envelope(envelope);
  const auto* e = std::get_if<wire::Envelope>(&decoded);
  if (!e) return;
  const KnownPeer sender{e->from, e->from_incarnation, e->from_epoch};
  if (present(e->from) != sender) return;
  accepted_.name(descriptor, sender);
  SocketEvent told;
  told.what = "named";
  told.descriptor = descriptor;
  set_peer(told, PeerKnownBy::Message, sender);
  stream_.tell(std::move(told));
}

std::optional<KnownPeer> SocketTeller::present(base::NodeId peer) const {
  return find_ ? find_(peer) : std::nullopt;
}

}  // namespace ovid::net
