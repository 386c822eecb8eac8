#pragma once

// The mesh port: the ROUTER that peers and operators connect to. With keys, it checks that each
// message comes from the box that its envelope names.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/cannot_start.hpp"
#include "core/link/receiver.hpp"
#include "core/observe/drops.hpp"
#include "platform/zeromq/curve.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "platform/zeromq/mesh_config.hpp"
#include "platform/zeromq/operator_protocol.hpp"
#include "platform/zeromq/overflow_connections.hpp"
#include "platform/zeromq/socket_teller.hpp"

namespace ovid::net {

/// Debian's installer maps the machine's own name to this address in /etc/hosts.
inline constexpr std::string_view kDebianOwnAddress = "127.0.1.1";

/// The node's own host name leads to no address that it can listen on.
struct UnusableHost : base::CannotStart {
  using CannotStart::CannotStart;
};

/// The numeric address on which a MeshListener listens. May wait for a name lookup. Throws
/// UnusableHost.
ResolvedAddress resolve_listen_address(const MeshConfig& config);

/// Returns whether a node listens on a loopback address only because its name resolves to that.
bool listens_on_loopback_by_name(const MeshConfig& config, const std::string& listens_on);
/// Describes that problem, and its remedies.
std::string loopback_problem(const MeshConfig& config, const std::string& listens_on);

using RequestHandler = std::function<void(OperatorRequest)>;

/// Owned by the mesh. All references are borrowed.
class MeshListener {
 public:
  /// Binds, or throws CannotStart. A frame above `body_bytes_max` ends its connection.
  MeshListener(zmq::context_t& context, const MeshConfig& config, observe::Stream& stream,
               SocketTeller& teller, std::size_t body_bytes_max);

  zmq::socket_t& socket() { return router_; }
  Authenticator& authenticator() { return authenticator_; }
  /// Numeric.
  const Address& address() const { return address_; }
  std::uint64_t dropped() const { return drops_.total(); }
  ClientLimit client_limit() const { return client_limit_; }

  const Membership& membership() const { return membership_; }
  void set_membership(Membership membership);

  /// Changes with report_all().
  int monitor_descriptor() { return monitor_.descriptor(); }
  void report_all(bool all) { monitor_.change(all ? ZMQ_EVENT_ALL : kEventsNeeded); }
  void read_monitor();

  struct Received {
    int messages = 0;
    bool maybe_more = false;
  };
  /// Hands over received messages, at most `budget`, and of large ones fewer.
  Received receive_some(link::Receiver& to, int budget);
  bool has_messages();

  void on_request(Topic topic, RequestHandler handler) { handlers_[topic] = std::move(handler); }
  /// Without a body: the request is not served. Sending may reset the socket's descriptor.
  void respond(const ReplyTo& to, std::optional<std::string_view> body);

 private:
  static constexpr int kEventsNeeded =
      kHandshakeFailureEvents | ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED;

  std::size_t receive_records(link::Receiver& to, zmq::message_t& envelope);
  std::size_t receive_request(ReplyTo reply_to, zmq::message_t& header);
  bool is_authentic(zmq::message_t& envelope);
  void name_sender(zmq::message_t& envelope);
  void protect_peer_connection(zmq::message_t& envelope);

  const std::string domain_ = "mesh port";
  observe::Stream& stream_;
  SocketTeller& teller_;
  observe::Drops drops_;
  Authenticator authenticator_;
  Address address_;
  zmq::socket_t router_;
  Monitor monitor_;
  Membership membership_;
  const bool is_open_;
  const ClientLimit client_limit_;
  OverflowConnections overflow_;
  std::map<Topic, RequestHandler> handlers_;
  std::uint64_t bad_handshakes_ = 0;
  std::uint64_t closed_early_ = 0;
};

}  // namespace ovid::net
