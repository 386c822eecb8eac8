#pragma once
// The node's connections to its peers, on ZeroMQ: one ROUTER that all peers connect to
// (mesh_listener.hpp); for every peer one DEALER that only sends, and its monitor.
//
// libzmq never reconnects by itself here (see Mesh::connect): after a connection was lost, the link
// decides which records to send first on the new one.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/link/receiver.hpp"
#include "core/link/transport.hpp"
#include "core/observe/stream.hpp"
#include "platform/zeromq/connection.hpp"
#include "platform/zeromq/epoll.hpp"
#include "platform/zeromq/io_thread.hpp"
#include "platform/zeromq/mesh_listener.hpp"
#include "platform/zeromq/monitor.hpp"
#include "platform/zeromq/peer_route.hpp"
#include "platform/zeromq/socket_teller.hpp"

namespace ovid::net {

/// Used on the loop's thread. Context and stream are borrowed.
class Mesh final : public link::Transport {
 public:
  /// Binds, or throws CannotStart. Nothing is connected yet. `long_bodies` is that of link::Config.
  Mesh(zmq::context_t& context, const MeshConfig& config, observe::Stream& stream,
       bool long_bodies = false);

  MeshListener& listener() { return listener_; }
  using OnPeerChange = std::function<void(base::NodeId peer, bool is_member)>;
  /// A peer whose connection is no longer valid is removed, and then added again.
  void set_membership(Membership membership, const OnPeerChange& changed);

  void connect(base::NodeId peer, const link::AttemptLimits& limits) override;
  [[nodiscard]] bool send(base::NodeId peer, const wire::Envelope& envelope,
                          const base::Bytes& body) override;
  std::string address(base::NodeId peer) const override;
  link::OwnFault own_fault(base::Time now) override;

  /// For the poll set: its descriptor is readable when there is something new.
  zmq::socket_t& inbound() { return listener_.socket(); }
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
  using Received = MeshListener::Received;
  Received receive_some(link::Receiver& to, int budget) {
    return listener_.receive_some(to, budget);
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Sockets {
    Sockets(zmq::context_t& context, const std::string& name, int events);
    zmq::socket_t dealer;
    Monitor monitor;       // of the dealer
    bool watched = false;  // the dealer has been full
  };
  enum class Attempt : std::uint8_t { None, Resolving, Begun, Made, Over };
  struct Peer {
    std::unique_ptr<Sockets> sockets;  // null: not a peer
    PeerRoute route;
    Address address;       // of the attempt
    std::string endpoint;  // of the address, as libzmq names it
    Clock::time_point attempt_at;
    std::chrono::milliseconds connect_max{};  // of the attempt
    Attempt attempt = Attempt::None;
    bool active = false;       // the monitor may have more to report of the attempt
    bool full = false;         // refused a message; to be reported when writable again
    bool met = false;          // a connection was made since the last refusal
    bool has_refused = false;  // at least once
    bool rejected = false;     // libzmq has closed the endpoint after a failed handshake
    Probe probe{};             // whether the port listens, after a failed attempt
  };

  void open(base::NodeId id, const Member& member);
  void dial(base::NodeId id);
  void read_resolver(link::Receiver& to);
  void explain_rejection(Peer& peer, const MonitorEvent& event);
  void warn(const std::string& text) { listener_.authenticator().warn(text); }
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

  const MeshConfig config_;
  zmq::context_t& context_;
  observe::Stream& stream_;
  SocketTeller teller_;
  bool tells_all_;            // whether monitors are to report everything
  std::size_t adjusted_ = 0;  // peers whose monitors do so, or not, as they should
  Epoll epoll_;
  MeshListener listener_;
  std::optional<Resolver> resolver_;  // if a peer has a host name
  std::vector<Peer> peers_;           // by id
  IoThread io_thread_;
  std::uint64_t sockets_ = 0;  // that were made for peers
  std::uint64_t own_connections_ = 0;
};

}  // namespace ovid::net
