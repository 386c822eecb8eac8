#include "drivers/net/mesh.hpp"

#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/wire/body.hpp"
#include "drivers/net/descriptors.hpp"
#include "drivers/net/reply_stream.hpp"

namespace ovid::net {
namespace {

using link::Report;
using std::chrono::milliseconds;

/// Messages (batches) per connection between the link's queue and TCP: enough to keep the I/O
/// thread busy, few enough that batches grow while it is (FanOut), and that what is lost with a
/// connection is soon sent again. With 4, nodes wake up so often to refill the queue that they need
/// 10 % more CPU time; with 32, batches hardly ever grow.
constexpr int kSendQueueMax = 12;
/// Messages per connection between TCP and the loop.
constexpr int kReceiveQueueMax = 64;
/// A DEALER here receives nothing but the handshake.
constexpr std::int64_t kForeignBytesMax = 4096;
/// An interval in milliseconds after which libzmq would reconnect by itself: never. Not -1, which
/// would close the endpoint some time after a disconnection, together with a newer connection.
constexpr int kReconnectNever = 24 * 3600 * 1000;
/// Connections may be pending when all nodes start at once. The kernel's own limit applies as well.
constexpr int kBacklog = 1024;

/// The numbers of descriptors that peers need, and others but those of many clients.
constexpr int kDescriptorsPerPeer = 8;
constexpr int kDescriptorsBesides = 100;

// What a ready descriptor stands for: the kind in the upper half, the peer in the lower.
constexpr std::uint64_t kMonitor = std::uint64_t{1} << 32;
constexpr std::uint64_t kDealer = std::uint64_t{2} << 32;
constexpr std::uint64_t kRouterMonitor = std::uint64_t{4} << 32;
constexpr std::uint64_t kProbe = std::uint64_t{8} << 32;

constexpr int kBadHandshakes = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                               ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                               ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
/// A turn ends after so many bytes, about one full batch: what they cause then leaves while this
/// node reads on. With all that has arrived in one turn, the nodes and their disks would work one
/// after the other, and a store would keep 450 k values/s instead of 580 k.
constexpr std::size_t kBytesPerTurn = 30'000;
/// Changing a monitor takes up to a millisecond.
constexpr int kAdjustedPerTurn = 8;

}  // namespace

Address address_of(const MeshConfig& config, base::NodeId id) {
  const auto elsewhere = config.elsewhere.find(id);
  return elsewhere != config.elsewhere.end() ? elsewhere->second
                                             : Address{config.host, config.base_port + id.value};
}

Mesh::Mesh(zmq::context_t& context, const MeshConfig& config, observe::Stream& stream)
    : config_(config),
      context_(context),
      stream_(stream),
      drops_(stream),
      teller_(stream),
      tells_all_(teller_.listens()),
      adjusted_(static_cast<std::size_t>(config.nodes)),
      router_(context, zmq::socket_type::router) {
  router_.set(zmq::sockopt::linger, 0);
  router_.set(zmq::sockopt::rcvhwm, kReceiveQueueMax);
  router_.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(wire::kBodyBytesMax));
  router_.set(zmq::sockopt::handshake_ivl, static_cast<int>(config_.handshake_max.count()));
  router_.set(zmq::sockopt::backlog, kBacklog);
  keep_alive(router_);
  router_monitor_.emplace(context, router_, "mesh.router",
                          tells_all_ ? ZMQ_EVENT_ALL : kBadHandshakes);
  listen();
  epoll_.watch(router_monitor_->descriptor(), kRouterMonitor);
  read_port_monitor();
  peers_.resize(static_cast<std::size_t>(config_.nodes));
  for (int id = 0; id < config_.nodes; ++id)
    if (id != config_.self.value) open({static_cast<std::uint16_t>(id)});
}

/// When a process ends, Linux closes its descriptors from the highest number to the lowest. If the
/// port were closed last, like one that was opened first, peers that have lost their connection
/// would find that it still listens, and connect again to a process that is ending.
void Mesh::listen() {
  const Address here = address_of(config_, config_.self);
  const int descriptor =
      listen_at(here, kBacklog, kDescriptorsBesides + kDescriptorsPerPeer * config_.nodes);
  if (descriptor < 0) cannot_bind(here, "mesh", errno);
  router_.set(zmq::sockopt::use_fd, descriptor);
  bind_or_throw(router_, here, "mesh");
}

void Mesh::open(base::NodeId id) {
  Peer& peer = peers_[id.value];
  peer.address = address_of(config_, id);
  peer.endpoint = "tcp://" + text_of(peer.address);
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
  if (peer.attempt != Attempt::None) give_up(id);
  peer.probe.end();
  peer.attempt = Attempt::Begun;
  peer.active = true;
  peer.full = false;
  peer.attempt_at = Clock::now();
  peer.connect_max = std::chrono::ceil<milliseconds>(limits.connect);
  zmq::socket_t& dealer = peer.sockets->dealer;
  dealer.set(zmq::sockopt::connect_timeout, static_cast<int>(peer.connect_max.count()));
  dealer.set(zmq::sockopt::handshake_ivl,
             static_cast<int>(std::chrono::ceil<milliseconds>(limits.handshake).count()));
  dealer.set(zmq::sockopt::ipv6, peer.address.is_ipv6());
  dealer.connect(peer.endpoint);
}

/// The I/O thread learns only later that an attempt is given up. What it still reports of one that
/// is not over must not pass for news of the next one, so that one gets new sockets. If there are
/// no descriptors left for them, the old ones must do.
void Mesh::give_up(base::NodeId id) {
  Peer& peer = peers_[id.value];
  while (next_event(id)) {
  }
  if (peer.active) {
    try {
      peer.sockets = make_sockets(id);
      return;
    } catch (const std::exception&) {
    }
  }
  zmq_disconnect(peer.sockets->dealer.handle(), peer.endpoint.c_str());
}

int Mesh::events_needed() const {
  return (config_.may_meet_itself ? ZMQ_EVENT_CONNECTED : 0) | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
         ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED;
}

/// What the monitor reports next of what is needed. After these two kinds it reports nothing more
/// of the attempt.
std::optional<MonitorEvent> Mesh::next_event(base::NodeId id) {
  Peer& peer = peers_[id.value];
  while (auto event = peer.sockets->monitor.next()) {
    teller_.of_dialer(id, *event);
    if (event->kind == ZMQ_EVENT_DISCONNECTED || event->kind == ZMQ_EVENT_CLOSED)
      peer.active = false;
    if ((event->kind & events_needed()) != 0) return event;
  }
  return std::nullopt;
}

void Mesh::adjust_monitors(link::Receiver& to) try {
  if (tells_all_ != teller_.listens()) {
    router_monitor_->change(tells_all_ ? kBadHandshakes : ZMQ_EVENT_ALL);
    epoll_.watch(router_monitor_->descriptor(), kRouterMonitor);
    tells_all_ = !tells_all_;
    adjusted_ = 0;
    if (tells_all_) teller_.begin();
    read_port_monitor();
  }
  for (int left = kAdjustedPerTurn; left > 0 && adjusted_ < peers_.size(); --left, ++adjusted_) {
    const base::NodeId id{static_cast<std::uint16_t>(adjusted_)};
    if (id == config_.self) continue;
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
    const bool room = (peer.sockets->dealer.get(zmq::sockopt::events) & ZMQ_POLLOUT) != 0;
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
  return text_of(peers_[id.value].address);
}

void Mesh::report_connections(link::Receiver& to) {
  for (const std::uint64_t tag : epoll_.ready()) {
    const base::NodeId id{static_cast<std::uint16_t>(tag & 0xffff)};
    if (tag == kRouterMonitor) {
      read_port_monitor();
    } else if ((tag & kMonitor) != 0) {
      report(to, id);
    } else if ((tag & kProbe) != 0) {
      read_probe(to, id);
    } else {
      Peer& peer = peers_[id.value];
      const bool room = (peer.sockets->dealer.get(zmq::sockopt::events) & ZMQ_POLLOUT) != 0;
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
    if (peer.attempt == Attempt::Over) continue;
    if (event->kind == ZMQ_EVENT_CONNECTED) {
      if (drop_own(id, static_cast<int>(event->value)))
        refused(to, id);  // no process listens there
    } else if (event->kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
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
  peers_[id.value].attempt = Attempt::Over;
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
    zmq_disconnect(peer.sockets->dealer.handle(), peer.endpoint.c_str());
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

void Mesh::read_port_monitor() {
  while (const auto event = router_monitor_->next()) {
    teller_.of_port(*event);
    if ((event->kind & kBadHandshakes) == 0) continue;
    // A peer that checks whether this port listens (probe) closes at once; so may other programs.
    const bool closed = event->value == EPIPE || event->value == ECONNRESET;
    std::uint64_t& count = closed ? closed_early_ : bad_handshakes_;
    stream_.tell(observe::HandshakeMissing{closed, ++count});
  }
}

bool Mesh::has_messages() {
  const bool has = (router_.get(zmq::sockopt::events) & ZMQ_POLLIN) != 0;
  if (!has) teller_.port_emptied();
  return has;
}

Mesh::Received Mesh::receive_some(link::Receiver& to, int budget) {
  zmq::message_t id;  // libzmq's routing id, which does not identify the peer
  zmq::message_t envelope;
  zmq::message_t body;
  zmq::message_t excess;
  int messages = 0;
  for (std::size_t bytes = 0; messages < budget && bytes < kBytesPerTurn; ++messages) {
    if (!receive(router_, id)) {
      teller_.port_emptied();
      return {messages, false};
    }
    int frames = 0;
    for (bool more = id.more(); more; ++frames) {
      zmq::message_t& part = frames == 0 ? envelope : frames == 1 ? body : excess;
      base::check(receive(router_, part), "libzmq delivers messages whole");
      more = part.more();
    }
    if (frames == 2) {
      bytes += body.size();
      to.frames({view_of(envelope), view_of(body)});
      if (teller_.listens()) name_sender(envelope);
    } else {
      drops_.count(std::nullopt, observe::DropReason::Frames,
                   [frames] { return fmt::format("a message of {} frames, not 2", frames); });
    }
  }
  return {messages, true};
}

/// Whose connection it is that the message has come over.
void Mesh::name_sender(zmq::message_t& envelope) {
  const int descriptor = descriptor_of(envelope);
  if (!teller_.asks_about(descriptor)) return;
  read_port_monitor();  // the connection may have ended since, and its descriptor be another's
  if (teller_.asks_about(descriptor)) teller_.heard(descriptor, view_of(envelope));
}

}  // namespace ovid::net
