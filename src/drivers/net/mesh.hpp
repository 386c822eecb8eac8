#pragma once
// The node's connections to its peers, on ZeroMQ: one ROUTER that all peers connect to and that
// only receives; for every peer one DEALER that only sends, and its monitor.
//
// libzmq never reconnects by itself here (see Mesh::connect): after a connection was lost, the link
// decides which records to send first on the new one.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/link/receiver.hpp"
#include "core/link/transport.hpp"
#include "core/observe/drops.hpp"
#include "core/observe/stream.hpp"
#include "drivers/net/connection.hpp"
#include "drivers/net/epoll.hpp"
#include "drivers/net/io_thread.hpp"
#include "drivers/net/monitor.hpp"
#include "drivers/net/socket_teller.hpp"

namespace ovid::net {

struct MeshConfig {
  base::NodeId self;
  int nodes = 1;
  std::string host = "127.0.0.1";  ///< IPv4 address to bind and where the peers are
  int base_port = 3000;            ///< node i listens on base_port + i
  /// Addresses of nodes that are not at host:base_port + i, for example behind a relay.
  std::map<base::NodeId, Address> elsewhere;
  /// Whether some peer's port may be ephemeral, so that a connection to an absent peer can be
  /// connected to itself. The check costs a wake-up per connection.
  bool may_meet_itself = true;
  /// A connection to this node's port is closed if its ZMTP greeting and handshake
  /// (rfc.zeromq.org/spec/23) are not done by then. They take two round trips after the connection
  /// was accepted. One value for all peers, because it cannot be changed without binding the port
  /// again; for a round trip of 2 s and a reserve.
  std::chrono::milliseconds handshake_max{5000};
};

/// Where a node is, for the one with this configuration.
Address address_of(const MeshConfig& config, base::NodeId id);

/// Used on the loop's thread. Context and stream are borrowed.
class Mesh final : public link::Transport {
 public:
  /// Binds, or throws CannotStart. Nothing is connected yet.
  Mesh(zmq::context_t& context, const MeshConfig& config, observe::Stream& stream);

  /// How many messages that were not of two frames were dropped.
  std::uint64_t dropped() const { return drops_.total(); }

  void connect(base::NodeId peer, const link::AttemptLimits& limits) override;
  [[nodiscard]] bool send(base::NodeId peer, const wire::Envelope& envelope,
                          const base::Bytes& body) override;
  std::string address(base::NodeId peer) const override;
  link::OwnFault own_fault(base::Time now) override;

  /// For the poll set: its descriptor is readable when there is something new.
  zmq::socket_t& inbound() { return router_; }
  /// For the poll set: readable when report_connections has something to do.
  int descriptor() const { return epoll_.descriptor(); }

  /// How to find out who a peer is, for readers of the stream.
  void name_peers_by(SocketTeller::FindPeer find) { teller_.ask(std::move(find)); }
  /// Makes the monitors report everything if somebody reads that, and only what connections need
  /// otherwise: each event wakes the loop up. Call it once a turn: of a large grid's many monitors
  /// only some are changed at a time.
  void adjust_monitors(link::Receiver& to);
  /// Reports what became of connections.
  void report_connections(link::Receiver& to);
  struct Received {
    int messages = 0;
    bool maybe_more = false;
  };
  /// Hands over received messages, at most `budget`, and of large ones fewer.
  Received receive_some(link::Receiver& to, int budget);
  /// Whether messages wait.
  bool has_messages();

 private:
  using Clock = std::chrono::steady_clock;
  struct Sockets {
    Sockets(zmq::context_t& context, const std::string& name, int events);
    zmq::socket_t dealer;
    Monitor monitor;       // of the dealer
    bool watched = false;  // the dealer has been full
  };
  enum class Attempt : std::uint8_t { None, Begun, Made, Over };
  struct Peer {
    std::unique_ptr<Sockets> sockets;
    Address address;
    std::string endpoint;  // of the address, as libzmq names it
    Clock::time_point attempt_at;
    std::chrono::milliseconds connect_max{};  // of the attempt
    Attempt attempt = Attempt::None;
    bool active = false;       // the monitor may have more to report of the attempt
    bool full = false;         // refused a message; to be reported when writable again
    bool met = false;          // a connection was made since the last refusal
    bool has_refused = false;  // at least once
    Probe probe{};             // whether the port listens, after a failed attempt
  };

  void listen();
  void open(base::NodeId id);
  std::unique_ptr<Sockets> make_sockets(base::NodeId id);
  void give_up(base::NodeId id);
  int events_needed() const;
  std::optional<MonitorEvent> next_event(base::NodeId id);
  void report(link::Receiver& to, base::NodeId id);
  void over(link::Receiver& to, base::NodeId id, link::Report what);
  bool drop_own(base::NodeId id, int descriptor);
  void judge_failure(link::Receiver& to, base::NodeId id);
  void refused(link::Receiver& to, base::NodeId id);
  void read_probe(link::Receiver& to, base::NodeId id);
  void read_port_monitor();
  void name_sender(zmq::message_t& envelope);

  const MeshConfig config_;
  zmq::context_t& context_;
  observe::Stream& stream_;
  observe::Drops drops_;
  SocketTeller teller_;
  bool tells_all_;            // whether monitors are to report everything
  std::size_t adjusted_ = 0;  // peers whose monitors do so, or not, as they should
  Epoll epoll_;
  zmq::socket_t router_;
  std::optional<Monitor> router_monitor_;
  std::vector<Peer> peers_;  // by id; this node's own entry has no socket
  IoThread io_thread_;
  std::uint64_t sockets_ = 0;  // that were made for peers
  std::uint64_t bad_handshakes_ = 0;
  std::uint64_t closed_early_ = 0;
  std::uint64_t own_connections_ = 0;
};

}  // namespace ovid::net
