#include "platform/zeromq/mesh_listener.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/wire/envelope.hpp"
#include "platform/zeromq/reply_stream.hpp"
#include "platform/zeromq/resolver.hpp"

namespace ovid::net {
namespace {

/// Messages per connection between TCP and the loop. They hold 4 MiB, or 69 MiB with long bodies,
/// but a peer sends no more than its window.
constexpr int kReceiveQueueMax = 64;
/// Connections may be pending when all nodes start at once. The kernel's own limit applies as well.
constexpr int kBacklog = 1024;

/// The numbers of descriptors that peers need, and others but those of many clients.
constexpr int kDescriptorsPerPeer = 8;
constexpr int kDescriptorsBesides = 100;

/// A turn ends after so many bytes, about one full batch: what they cause then leaves while this
/// node reads on. With all that has arrived in one turn, the nodes and their disks would work one
/// after the other, and a store would keep 450 k values/s instead of 580 k.
constexpr std::size_t kBytesPerTurn = 30'000;

/// For the lookup of a node's own name, if the node can start without it, and if it cannot.
constexpr std::chrono::seconds kOwnNameTimeout{2};
constexpr std::chrono::seconds kRequiredNameTimeout{30};

bool lists_key(const std::vector<std::string>& keys, std::string_view key) {
  return std::find(keys.begin(), keys.end(), key) != keys.end();
}

std::string owner_of_key(const Membership& membership, std::string_view key) {
  for (const auto& [id, member] : membership.members)
    if (lists_key(member.keys, key)) return "box " + member.name;
  if (lists_key(membership.observer_keys, key)) return "an observer";
  return lists_key(membership.operator_keys, key) ? "an operator" : "a box that has not joined";
}

Role role_of(const Membership& membership, std::string_view key) {
  if (lists_key(membership.operator_keys, key)) return Role::Operator;
  return lists_key(membership.observer_keys, key) ? Role::Observer : Role::Box;
}

/// A feed listens on 127.0.0.1, but the mesh port of its node may be on any address.
bool may_be_feed(const Address& taken) {
  const int below = taken.port - kFeedAbove;
  return (taken.host == "127.0.0.1" || taken.host == "0.0.0.0" || taken.host == "::") &&
         below > 0 && is_port_taken({"127.0.0.1", taken.port}) &&
         (is_port_taken({"0.0.0.0", below}) || is_port_taken({"::", below}));
}

/// The hint comes first, because the commands append " by" and the process.
[[noreturn]] void cannot_listen(const Address& address, int error) try {
  cannot_bind(address, "mesh", error);
} catch (const PortTaken& taken) {
  if (!may_be_feed(address)) throw;
  throw PortTaken(fmt::format("possible conflict with the feed of a node at port {}: {}",
                              address.port - kFeedAbove, taken.what()),
                  address);
}

}  // namespace

bool listens_on_loopback_by_name(const MeshConfig& config, const std::string& listens_on) {
  return !config.bind && is_loopback_host(listens_on) &&
         !is_loopback_host(address_of(config, config.self).host);
}

std::string loopback_problem(const MeshConfig& config, const std::string& listens_on) {
  return fmt::format(
      "{} resolves to the loopback address {} here, so other hosts cannot connect; "
      "correct /etc/hosts, or use {}",
      address_of(config, config.self).host, listens_on, config.bind_option);
}

/// Only a node with a key falls back to all interfaces.
ResolvedAddress resolve_listen_address(const MeshConfig& config) {
  const Address wanted = listen_address(config);
  if (is_numeric_host(wanted.host)) return {wanted};
  const bool may_widen = config.key && !config.bind && !is_loopback_host(wanted.host);
  const std::vector<std::string> hosts =
      resolve(wanted.host, may_widen ? kOwnNameTimeout : kRequiredNameTimeout).addresses;
  for (const bool loopback : {false, true})
    for (const std::string& host : hosts)
      if (is_loopback_host(host) == loopback && can_listen_on(host) &&
          !(may_widen && host == kDebianOwnAddress))
        return {{host, wanted.port}};
  const std::string problem =
      hosts.empty()
          ? "cannot resolve host " + wanted.host
          : fmt::format("{} resolves to {}, which is {}", wanted.host, hosts.front(),
                        is_loopback_host(hosts.front()) ? "a loopback address"
                                                        : "not an address of this machine");
  if (!may_widen)
    throw UnusableHost(
        fmt::format("{}; use {} to choose the address to listen on", problem, config.bind_option));
  return {{can_listen_on("::") ? "::" : "0.0.0.0", wanted.port},
          fmt::format("{}; listening on all interfaces (use {} to choose one)", problem,
                      config.bind_option)};
}

MeshListener::MeshListener(zmq::context_t& context, const MeshConfig& config,
                           observe::Stream& stream, SocketTeller& teller,
                           std::size_t body_bytes_max)
    : stream_(stream),
      teller_(teller),
      drops_(stream),
      authenticator_(context, config.key, stream),
      router_(context, zmq::socket_type::router),
      monitor_(context, router_, "mesh.router", teller.listens() ? ZMQ_EVENT_ALL : kEventsNeeded),
      is_open_(config.is_open),
      client_limit_(config.nodes - 1) {
  const auto [address, warning] =
      config.resolved ? *config.resolved : resolve_listen_address(config);
  address_ = address;
  if (!warning.empty()) authenticator_.warn(warning);
  router_.set(zmq::sockopt::linger, 0);
  router_.set(zmq::sockopt::rcvhwm, kReceiveQueueMax);
  // A socket learns only now and then how much of its queue has been sent.
  router_.set(zmq::sockopt::sndhwm, 4 * kOperatorWindow);
  router_.set(zmq::sockopt::maxmsgsize,
              static_cast<std::int64_t>(body_bytes_max) + (config.key ? kCurveOverheadBytes : 0));
  router_.set(zmq::sockopt::handshake_ivl, static_cast<int>(config.handshake_max.count()));
  router_.set(zmq::sockopt::backlog, kBacklog);
  keep_alive(router_);
  if (config.key) authenticator_.protect(router_, domain_);
  // When a process exits, Linux closes its descriptors from the highest number to the lowest. If
  // the port were closed last, peers that have lost their connection would find that it still
  // listens, and reconnect to the exiting process.
  disk::Descriptor listener(
      listen_at(address_, kBacklog, kDescriptorsBesides + kDescriptorsPerPeer * config.nodes));
  if (!listener) cannot_listen(address_, errno);
  router_.set(zmq::sockopt::use_fd, listener.number());
  bind_or_throw(router_, address_, "mesh");
  listener.release();  // libzmq now owns it.
  read_monitor();
}

void MeshListener::set_membership(Membership membership) {
  membership_ = std::move(membership);
  std::vector<std::string> keys = membership_.operator_keys;
  keys.insert(keys.end(), membership_.observer_keys.begin(), membership_.observer_keys.end());
  keys.insert(keys.end(), membership_.joining_keys.begin(), membership_.joining_keys.end());
  for (const auto& [id, member] : membership_.members)
    keys.insert(keys.end(), member.keys.begin(), member.keys.end());
  authenticator_.allow(domain_, keys);
}

MeshListener::Received MeshListener::receive_some(link::Receiver& to, int budget) {
  zmq::message_t id;  // libzmq's routing id, which does not identify the peer
  zmq::message_t first;
  int messages = 0;
  for (std::size_t bytes = 0; messages < budget && bytes < kBytesPerTurn; ++messages) {
    if (!receive(router_, id)) {
      teller_.port_emptied();
      return {messages, false};
    }
    base::check(id.more() && receive(router_, first), "libzmq delivers messages whole");
    const auto header = decode_operator_header(view_of(first));
    bytes +=
        header ? receive_request({id.to_string(), *header}, first) : receive_records(to, first);
  }
  return {messages, true};
}

std::size_t MeshListener::receive_records(link::Receiver& to, zmq::message_t& envelope) {
  zmq::message_t body;
  int frames = 1;
  for (bool more = envelope.more(); more; more = body.more(), ++frames)
    base::check(receive(router_, body), "libzmq delivers messages whole");
  if (frames != 2) {
    drops_.count(std::nullopt, observe::DropReason::Frames,
                 [frames] { return fmt::format("a message of {} frames, not 2", frames); });
  } else if (!authenticator_.has_key() || is_authentic(envelope)) {
    to.frames({view_of(envelope), view_of(body)});
    if (teller_.listens()) name_sender(envelope);
    if (!overflow_.empty()) protect_peer_connection(envelope);
  }
  return body.size();
}

void MeshListener::protect_peer_connection(zmq::message_t& envelope) {
  const auto decoded = wire::decode_envelope(view_of(envelope));
  const auto* valid = std::get_if<wire::Envelope>(&decoded);
  if (valid != nullptr && membership_.members.contains(valid->from))
    overflow_.heard(descriptor_of(envelope), valid->from);
}

bool MeshListener::is_authentic(zmq::message_t& envelope) {
  if (is_open_) return authenticator_.admits(domain_, envelope);
  const auto decoded = wire::decode_envelope(view_of(envelope));
  const auto* valid = std::get_if<wire::Envelope>(&decoded);
  if (valid == nullptr) return true;  // the links drop it, and say why
  const std::string_view key = sender_key(envelope);
  const auto claimed = membership_.members.find(valid->from);
  const bool is_member = claimed != membership_.members.end();
  if (is_member && lists_key(claimed->second.keys, key)) return true;
  if (authenticator_.admits(domain_, envelope) && is_member)
    authenticator_.warn(
        fmt::format("{}: dropped a message that claims to be from box {}: it has the key of {}",
                    domain_, claimed->second.name, owner_of_key(membership_, key)));
  return false;
}

std::size_t MeshListener::receive_request(ReplyTo reply_to, zmq::message_t& header) {
  OperatorRequest request{std::move(reply_to)};
  zmq::message_t chunk;
  for (bool more = header.more(); more; more = chunk.more()) {
    base::check(receive(router_, chunk), "libzmq delivers messages whole");
    if (request.body.size() <= kOperatorBytesMax) request.body += view_of(chunk);
  }
  const std::size_t bytes = request.body.size();
  if (authenticator_.has_key()) {
    if (!authenticator_.admits(domain_, header)) return bytes;
    request.role = role_of(membership_, sender_key(header));
  }
  if (!overflow_.empty()) overflow_.heard(descriptor_of(header));
  const RequestHandler& handler = handlers_[request.reply_to.header.topic];
  if (handler && request.reply_to.header.version == kOperatorVersion && bytes <= kOperatorBytesMax)
    handler(std::move(request));
  else
    respond(request.reply_to, std::nullopt);
  return bytes;
}

/// A ROUTER silently drops what it cannot deliver.
void MeshListener::respond(const ReplyTo& to, std::optional<std::string_view> body) {
  zmq::message_t id(to.connection);
  zmq::message_t header(encode(OperatorHeader{.topic = to.header.topic, .id = to.header.id}));
  send(router_, id, true);
  send(router_, header, body.has_value());
  if (!body) return;
  zmq::message_t content(*body);
  send(router_, content, false);
}

void MeshListener::read_monitor() {
  while (const auto event = monitor_.next()) {
    teller_.of_port(*event);
    const int descriptor = static_cast<int>(event->value);
    if (event->kind == ZMQ_EVENT_DISCONNECTED) overflow_.closed(descriptor);
    if (event->kind == ZMQ_EVENT_ACCEPTED && !client_limit_.admits(descriptor))
      overflow_.accepted(descriptor, event->endpoint);
    if ((event->kind & kHandshakeFailureEvents) == 0 || authenticator_.explain(domain_, *event))
      continue;
    // A peer that checks whether this port listens (probe) closes at once; so may other programs.
    const bool closed = event->value == EPIPE || event->value == ECONNRESET;
    std::uint64_t& count = closed ? closed_early_ : bad_handshakes_;
    stream_.tell(observe::HandshakeMissing{closed, ++count});
  }
  while (const auto evicted = overflow_.evict(client_limit_.mesh_overflow_max())) {
    disconnect_accepted(evicted->first, evicted->second);
    authenticator_.warn(domain_ + ": disconnected an idle client: too many connections");
  }
}

bool MeshListener::has_messages() {
  const bool has = (events_of(router_) & ZMQ_POLLIN) != 0;
  if (!has) teller_.port_emptied();
  return has;
}

/// Whose connection it is that the message has come over.
void MeshListener::name_sender(zmq::message_t& envelope) {
  const int descriptor = descriptor_of(envelope);
  if (!teller_.asks_about(descriptor)) return;
  read_monitor();  // the connection may have ended since, and its descriptor be another's
  if (teller_.asks_about(descriptor)) teller_.heard(descriptor, view_of(envelope));
}

}  // namespace ovid::net
