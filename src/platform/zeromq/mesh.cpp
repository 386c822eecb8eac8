#include "platform/zeromq/mesh.hpp"

#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>

#include "core/wire/body.hpp"
#include "platform/zeromq/descriptors.hpp"

namespace ovid::net {
namespace {

using link::Report;
using std::chrono::milliseconds;

/// Messages (batches) per connection between the link's queue and TCP: enough to keep the I/O
/// thread busy, few enough that batches grow while it is (FanOut), and that what is lost with a
/// connection is soon sent again. With 4, nodes wake up so often to refill the queue that they need
/// 10 % more CPU time; with 32, batches hardly ever grow.
constexpr int kSendQueueMax = 12;
/// A DEALER here receives nothing but the handshake.
constexpr std::int64_t kForeignBytesMax = 4096;

// What a ready descriptor stands for: the kind in the upper half, the peer in the lower.
constexpr std::uint64_t kMonitor = std::uint64_t{1} << 32;
constexpr std::uint64_t kDealer = std::uint64_t{2} << 32;
constexpr std::uint64_t kRouterMonitor = std::uint64_t{4} << 32;
constexpr std::uint64_t kProbe = std::uint64_t{8} << 32;
constexpr std::uint64_t kZap = std::uint64_t{16} << 32;
constexpr std::uint64_t kResolver = std::uint64_t{32} << 32;

constexpr int kRejections = ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
/// Changing a monitor takes up to a millisecond.
constexpr int kAdjustedPerTurn = 8;

}  // namespace

Mesh::Mesh(zmq::context_t& context, const MeshConfig& config, observe::Stream& stream,
           bool long_bodies)
    : config_(config),
      context_(context),
      stream_(stream),
      teller_(stream),
      tells_all_(teller_.listens()),
      adjusted_(static_cast<std::size_t>(config.nodes)),
      listener_(context, config, stream, teller_,
                long_bodies ? wire::kLongBodyBytesMax : wire::kBodyBytesMax),
      peers_(static_cast<std::size_t>(config.nodes)),
      io_thread_(context.get(zmq::ctxopt::thread_name_prefix)) {
  epoll_.watch(listener_.monitor_descriptor(), kRouterMonitor);
  if (config.key) epoll_.watch(listener_.authenticator().descriptor(), kZap);
  if (config.dynamic) return;
  Membership all = config.membership;
  for (base::NodeId id{0}; id.value < config.nodes; ++id.value) {
    Member& member = all.members[id];
    if (member.name.empty()) member.name = std::to_string(id.value);
    member.address = address_of(config, id);
  }
  set_membership(std::move(all), [](base::NodeId, bool) {});
}

void Mesh::set_membership(Membership membership, const OnPeerChange& changed) {
  listener_.set_membership(std::move(membership));
  const auto& members = listener_.membership().members;
  // Removals come first, because they free the descriptors that an addition may lack.
  for (base::NodeId id{0}; id.value < config_.nodes; ++id.value) {
    Peer& peer = peers_[id.value];
    if (!peer.sockets || (members.contains(id) && peer.route.update(members.at(id)))) continue;
    changed(id, false);
    peer = Peer();
  }
  for (const auto& [id, member] : members) {
    if (id == config_.self || id.value >= config_.nodes || peers_[id.value].sockets) continue;
    open(id, member);
    changed(id, true);
  }
}

void Mesh::open(base::NodeId id, const Member& member) {
  Peer& peer = peers_[id.value];
  peer.route = PeerRoute(member);
  if (peer.route.is_named() && !resolver_)
    epoll_.watch(resolver_.emplace().descriptor(), kResolver);
  peer.sockets = make_sockets(id);
}

Mesh::Sockets::Sockets(zmq::context_t& context, const std::string& name, int events)
    : dealer(context, zmq::socket_type::dealer), monitor(context, dealer, name, events) {
  dealer.set(zmq::sockopt::linger, 0);
  dealer.set(zmq::sockopt::immediate, true);
  dealer.set(zmq::sockopt::sndhwm, kSendQueueMax);
  dealer.set(zmq::sockopt::rcvhwm, 1);
  dealer.set(zmq::sockopt::maxmsgsize, kForeignBytesMax);
  dealer.set(zmq::sockopt::reconnect_ivl, kReconnectNever);
  keep_alive(dealer);
}

std::unique_ptr<Mesh::Sockets> Mesh::make_sockets(base::NodeId id) {
  auto made = std::make_unique<Sockets>(context_, fmt::format("mesh.peer.{}", sockets_++),
                                        tells_all_ ? ZMQ_EVENT_ALL : events_needed());
  epoll_.watch(made->monitor.descriptor(), kMonitor | id.value);
  // The descriptor reports events only after a first look.
  while (made->monitor.next()) {
  }
  return made;
}

/// The options of a socket concern connections that are made later.
void Mesh::connect(base::NodeId id, const link::AttemptLimits& limits) {
  Peer& peer = peers_[id.value];
  if (peer.attempt == Attempt::Begun || peer.attempt == Attempt::Made) peer.route.next_address();
  if (!peer.endpoint.empty()) give_up(id);
  peer.endpoint.clear();
  peer.probe.end();
  peer.attempt = Attempt::Resolving;
  peer.full = false;
  peer.connect_max = std::chrono::ceil<milliseconds>(limits.connect);
  zmq::socket_t& dealer = peer.sockets->dealer;
  dealer.set(zmq::sockopt::connect_timeout, static_cast<int>(peer.connect_max.count()));
  dealer.set(zmq::sockopt::handshake_ivl,
             static_cast<int>(std::chrono::ceil<milliseconds>(limits.handshake).count()));
  // An attempt waits for the lookup only if no address is known.
  if (resolver_ && peer.route.is_named()) resolver_->look_up(peer.route.member().address.host);
  if (peer.route.has_address()) dial(id);
}

void Mesh::dial(base::NodeId id) {
  Peer& peer = peers_[id.value];
  peer.attempt = Attempt::Begun;
  peer.active = true;
  peer.attempt_at = Clock::now();
  peer.address = peer.route.address();
  peer.endpoint = "tcp://" + text_of(peer.address);
  zmq::socket_t& dealer = peer.sockets->dealer;
  dealer.set(zmq::sockopt::ipv6, peer.address.is_ipv6());
  if (config_.key) use_curve_client(dealer, *config_.key, peer.route.key());
  connect_to(dealer, peer.endpoint);
  const std::string& own = listener_.address().host;
  if (listens_on_loopback_by_name(config_, own) && !is_loopback_host(peer.address.host))
    warn(loopback_problem(config_, own));
}

void Mesh::read_resolver(link::Receiver& to) {
  if (!resolver_) return;
  const auto results = resolver_->take();
  for (base::NodeId id{0}; id.value < config_.nodes; ++id.value) {
    Peer& peer = peers_[id.value];
    const auto found = results.find(peer.route.member().address.host);
    if (found == results.end()) continue;
    const auto& [host, result] = *found;
    peer.route.resolved(result);
    if (result.addresses.empty())
      warn(fmt::format("cannot resolve {}: {}", host,
                       result.no_such_name ? "no such host name" : "the resolver failed"));
    if (peer.attempt == Attempt::Resolving)
      peer.route.has_address() ? dial(id) : over(to, id, Report::Unreachable);
  }
}

void Mesh::explain_rejection(Peer& peer, const MonitorEvent& event) {
  peer.rejected = true;
  const Member& member = peer.route.member();
  const std::string who = fmt::format("peer {} at {}", member.name, text_of(member.address));
  const HandshakeFailure failure = handshake_failure_of(event);
  if (failure == HandshakeFailure::KeyRejected) warn(who + " rejected this node's key");
  if (failure == HandshakeFailure::MechanismMismatch)
    warn(who + (config_.key ? " does not use keys" : " requires a key"));
}

/// The I/O thread learns only later that an attempt is given up. What it still reports of one that
/// is not over must not pass for news of the next one, so that one gets new sockets. If there are
/// no descriptors left for them, the old ones must do.
void Mesh::give_up(base::NodeId id) {
  Peer& peer = peers_[id.value];
  while (next_event(id)) {
  }
  if (std::exchange(peer.rejected, false) || peer.active) {
    try {
      peer.sockets = make_sockets(id);
      return;
    } catch (const std::exception&) {
    }
  }
  TEMP_FAILURE_RETRY(zmq_disconnect(peer.sockets->dealer.handle(), peer.endpoint.c_str()));
}

int Mesh::events_needed() const {
  return (config_.may_meet_itself ? ZMQ_EVENT_CONNECTED : 0) | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
         ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED | kRejections;
}

/// What the monitor reports next of what is needed. After these two kinds it reports nothing more
/// of the attempt.
std::optional<MonitorEvent> Mesh::next_event(base::NodeId id) {
  Peer& peer = peers_[id.value];
  while (auto event = peer.sockets->monitor.next()) {
    teller_.of_dialer(id, *event);
    if (event->kind == ZMQ_EVENT_DISCONNECTED || event->kind == ZMQ_EVENT_CLOSED)
      peer.active = false;
    if ((event->kind & kRejections) != 0)
      explain_rejection(peer, *event);
    else if ((event->kind & events_needed()) != 0)
      return event;
  }
  return std::nullopt;
}

void Mesh::adjust_monitors(link::Receiver& to) try {
  if (tells_all_ != teller_.listens()) {
    listener_.report_all(!tells_all_);
    epoll_.watch(listener_.monitor_descriptor(), kRouterMonitor);
    tells_all_ = !tells_all_;
    adjusted_ = 0;
    if (tells_all_) teller_.begin();
    listener_.read_monitor();
  }
  for (int left = kAdjustedPerTurn; left > 0 && adjusted_ < peers_.size(); ++adjusted_) {
    const base::NodeId id{static_cast<std::uint16_t>(adjusted_)};
    if (!peers_[id.value].sockets) continue;
    --left;
    Monitor& monitor = peers_[id.value].sockets->monitor;
    monitor.change(tells_all_ ? ZMQ_EVENT_ALL : events_needed());
    epoll_.watch(monitor.descriptor(), kMonitor | id.value);
    report(to, id);
  }
} catch (const zmq::error_t&) {
  // There is no descriptor left. The next turn tries again.
}

bool Mesh::send(base::NodeId id, const wire::Envelope& envelope, const base::Bytes& body) {
  Peer& peer = peers_[id.value];
  if (peer.attempt != Attempt::Made) return false;
  const wire::EnvelopeBytes bytes = wire::encode(envelope);
  zmq::message_t head(bytes.data(), bytes.size());
  if (net::send(peer.sockets->dealer, head, true) != Sent::Yes) {
    // A send processes events of the I/O thread only now and then. This processes all of them;
    // otherwise the descriptor would never report again.
    const bool room = (events_of(peer.sockets->dealer) & ZMQ_POLLOUT) != 0;
    if (!room || net::send(peer.sockets->dealer, head, true) != Sent::Yes) {
      peer.full = true;
      // Not earlier: the end of a connection makes the dealer's descriptor readable several times,
      // and the loop would wake up for that while other nodes of the machine have yet to notice it.
      if (!std::exchange(peer.sockets->watched, true))
        epoll_.watch(peer.sockets->dealer.get(zmq::sockopt::fd), kDealer | id.value);
      return false;
    }
  }
  zmq::message_t rest = message_of(body);
  // Fails only if the connection was lost between the frames; then the first is lost as well.
  static_cast<void>(net::send(peer.sockets->dealer, rest, false));
  return true;
}

std::string Mesh::address(base::NodeId id) const {
  const PeerRoute& route = peers_[id.value].route;
  const bool has_name = config_.dynamic && !config_.is_open;
  return (has_name ? route.member().name + " at " : "") + text_of(route.member().address) +
         (route.has_address() ? "" : " unresolved,");
}

void Mesh::report_connections(link::Receiver& to) {
  for (const std::uint64_t tag : epoll_.ready()) {
    const base::NodeId id{static_cast<std::uint16_t>(tag & 0xffff)};
    if (tag == kRouterMonitor) {
      listener_.read_monitor();
    } else if (tag == kZap) {
      listener_.authenticator().serve();
    } else if (tag == kResolver) {
      read_resolver(to);
    } else if (!peers_[id.value].sockets) {
      continue;  // libzmq closes the descriptors of a removed peer later
    } else if ((tag & kMonitor) != 0) {
      report(to, id);
    } else if ((tag & kProbe) != 0) {
      read_probe(to, id);
    } else {
      Peer& peer = peers_[id.value];
      const bool room = (events_of(peer.sockets->dealer) & ZMQ_POLLOUT) != 0;
      if (peer.attempt == Attempt::Made && peer.full && room) {
        peer.full = false;
        to.report(id, Report::Writable);
      }
    }
  }
}

void Mesh::report(link::Receiver& to, base::NodeId id) {
  Peer& peer = peers_[id.value];
  while (const auto event = next_event(id)) {
    if (peer.attempt == Attempt::Over || peer.attempt == Attempt::Resolving) continue;
    if (event->kind == ZMQ_EVENT_CONNECTED) {
      if (drop_own(id, static_cast<int>(event->value)))
        refused(to, id);  // no process listens there
    } else if (event->kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
      // A send processes the I/O thread's commands at most once a millisecond, so it could still
      // write to the queue of a lost connection. This call processes all of them.
      events_of(peer.sockets->dealer);
      peer.attempt = Attempt::Made;
      peer.met = true;
      to.report(id, Report::Connected);
    } else if (event->kind == ZMQ_EVENT_DISCONNECTED) {
      // Usually the process has ended; a probe of its port shows that before libzmq's next attempt.
      if (peer.met && peer.probe.begin(peer.address) == Probe::Outcome::Refused) {
        refused(to, id);
      } else {
        peer.probe.end();
        over(to, id, Report::Disconnected);
      }
    } else {
      judge_failure(to, id);
    }
  }
}

void Mesh::over(link::Receiver& to, base::NodeId id, Report what) {
  Peer& peer = peers_[id.value];
  // The route may have moved on with a lookup since the attempt began.
  if (peer.attempt == Attempt::Begun && peer.route.has_address() &&
      peer.route.address() == peer.address)
    what == Report::Disconnected ? peer.route.next_key() : peer.route.next_address();
  peer.attempt = Attempt::Over;
  to.report(id, what);
}

/// True if the connection that has just been made is one to itself; then it was closed. libzmq may
/// have closed its descriptor by now and reused the number. So a duplicate is examined and aborted:
/// it is the same connection throughout.
bool Mesh::drop_own(base::NodeId id, int descriptor) {
  if (!is_own_connection(descriptor)) return false;
  Peer& peer = peers_[id.value];
  const disk::Descriptor copy(fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
  const bool own = copy && is_own_connection(copy.number());
  if (own) {
    abort_connection(copy.number());
    TEMP_FAILURE_RETRY(zmq_disconnect(peer.sockets->dealer.handle(), peer.endpoint.c_str()));
    stream_.tell(observe::ConnectedToItself{id, peer.endpoint, ++own_connections_});
  }
  return own;
}

/// libzmq reports that an attempt has failed, but not why: refused, reset, no route, no descriptor
/// left. The node makes a plain TCP connection to learn the reason.
void Mesh::judge_failure(link::Receiver& to, base::NodeId id) {
  Peer& peer = peers_[id.value];
  const auto took = Clock::now() - peer.attempt_at;
  if (took >= peer.connect_max) return over(to, id, Report::Unreachable);
  // Loopback is known to work after one refusal, which spares a large grid most probes.
  if (!peer.met && peer.has_refused && peer.address.host.starts_with("127."))
    return refused(to, id);
  switch (peer.probe.begin(peer.address)) {
    case Probe::Outcome::Pending:
      return epoll_.watch_writable(peer.probe.descriptor(), kProbe | id.value);
    case Probe::Outcome::Refused:
      return refused(to, id);
    case Probe::Outcome::Other:
      return over(to, id, Report::Unreachable);
  }
}

void Mesh::refused(link::Receiver& to, base::NodeId id) {
  peers_[id.value].met = false;
  peers_[id.value].has_refused = true;
  over(to, id, Report::Refused);
}

void Mesh::read_probe(link::Receiver& to, base::NodeId id) {
  Peer& peer = peers_[id.value];
  if (!peer.probe.pending()) return;
  peer.probe.read() == Probe::Outcome::Refused ? refused(to, id)
                                               : over(to, id, Report::Unreachable);
}

/// The cheapest check comes first.
link::OwnFault Mesh::own_fault(base::Time now) {
  using Verdict = link::OwnFault::Verdict;
  if (out_of_descriptors()) return {Verdict::Found, "has no file descriptor left"};
  switch (io_thread_.judge(now)) {
    case IoThread::Verdict::OnTime:
      break;
    case IoThread::Verdict::Unclear:
      return {Verdict::Unclear};
    case IoThread::Verdict::Late:
      return {Verdict::Found, "has an I/O thread that gets no CPU time"};
  }
  return {Verdict::None};
}

}  // namespace ovid::net
