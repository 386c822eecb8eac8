#include "drivers/net/loop.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <optional>

#include <sys/random.h>
#include <unistd.h>

#include "core/base/check.hpp"
#include "drivers/net/descriptors.hpp"
#include "drivers/net/now.hpp"

namespace ovid::net {
namespace {

using namespace std::chrono_literals;

/// Per turn and socket, so that a flood on one does not delay the other sockets or the timers.
constexpr int kMeshMessagesPerTurn = 64;
constexpr int kClientPiecesPerTurn = 32;
/// How long a node that crashes itself still reads what clients send.
constexpr std::chrono::milliseconds kFarewellMax{5};
/// A full connection to a client is tried again after this time.
constexpr base::Duration kReplyRetry = 1ms;

/// Who a peer is in its present session.
std::optional<KnownPeer> present(const node::Node& node, const link::Config& links,
                                 base::NodeId peer) {
  if (peer == links.self || peer.value >= links.nodes) return std::nullopt;
  const link::PeerState state = node.peer(peer);
  if (!state.session) return std::nullopt;
  return KnownPeer{peer, *state.incarnation, state.session->peer};
}

}  // namespace

std::uint64_t SystemRandom::next() {
  std::uint64_t value = 0;
  while (getrandom(&value, sizeof value, 0) != sizeof value)
    base::check(errno == EINTR, "getrandom");
  return value;
}

Loop::Loop(zmq::context_t& context, const MeshConfig& mesh, const DoorConfig& door,
           const link::Config& links, std::vector<node::Hosted> agents, base::RandomSource& random,
           observe::Stream& stream, ReportingStore* store, const node::Between& between) try
    : mesh_(context, mesh, stream),
      door_(context, door, stream),
      inbound_descriptor_(mesh_.inbound().get(zmq::sockopt::fd)),
      door_descriptor_(door_.socket().get(zmq::sockopt::fd)),
      store_(store),
      node_(links, std::move(agents),
            node::through(between, {mesh_, *this, random, stream, store})),
      figures_(stream, links.nodes) {
  mesh_.name_peers_by([this, links](base::NodeId peer) { return present(node_, links, peer); });
  if (door.connections_max == 0) door_.limit(connections_for_clients(mesh.nodes - 1));
} catch (const zmq::error_t& error) {
  cannot_start(error);
}

void Loop::run(int call_descriptor, const std::function<bool()>& is_over) {
  node_.start(now());
  if (crashed_) end_as_if_killed();
  while (!ended() && (!wait(call_descriptor) || !is_over())) turn();
}

bool Loop::ended() const {
  return failed_ || (crashed_ && terminal_ && terminal_->has_ended());
}

bool Loop::wait(int call_descriptor) {
  const bool reads = node_.accepts_lines();
  const bool looks = reads || !door_.holds_much();
  const base::Time deadline = std::min(node_.deadline(), figures_.due());
  base::Duration longest = std::max(base::Duration{}, deadline - now());
  if (replies_left_) longest = std::min(longest, kReplyRetry);
  if (feed_ && feed_->has_more()) longest = {};
  const bool holds = terminal_ && terminal_->holds_lines();
  if (inbound_left_ || (looks && lines_left_) || (reads && (door_.has_readable() || holds)))
    longest = {};
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(longest);
  // Polls the sockets' descriptors, because zmq_poll queries each socket four times. But a
  // descriptor reports only what is new (zmq_getsockopt(3), ZMQ_FD), so the loop remembers where
  // something is left.
  std::array<zmq_pollitem_t, 7> items{{
      {nullptr, call_descriptor, ZMQ_POLLIN, 0},
      {nullptr, mesh_.descriptor(), ZMQ_POLLIN, 0},
      {nullptr, inbound_descriptor_, ZMQ_POLLIN, 0},
  }};
  std::size_t count = 3;
  // While too much is unacknowledged, clients' lines are not taken: a slow peer slows the source.
  // New clients are noticed all the same, until too much input is held.
  if (looks) items[count++] = {nullptr, door_descriptor_, ZMQ_POLLIN, 0};
  if (store_) items[count++] = {nullptr, store_->descriptor(), ZMQ_POLLIN, 0};
  const bool listens = reads && terminal_ && terminal_->descriptor() >= 0;
  const std::size_t typed_at = count;
  if (listens) items[count++] = {nullptr, terminal_->descriptor(), ZMQ_POLLIN, 0};
  if (feed_) items[count++] = {nullptr, feed_->descriptor(), ZMQ_POLLIN, 0};
  if (zmq_poll(items.data(), static_cast<int>(count), timeout.count()) < 0)
    base::check(zmq_errno() == EINTR, "zmq_poll");
  connections_changed_ = items[1].revents != 0;
  inbound_left_ |= items[2].revents != 0;
  lines_left_ |= looks && items[3].revents != 0;
  typed_ = holds || (listens && items[typed_at].revents != 0);
  feed_ready_ = feed_ && items[count - 1].revents != 0;
  return items[0].revents != 0;
}

void Loop::turn() {
  const base::Time began = now();
  node_.turn(began, *this);
  if (crashed_ && !ended()) end_as_if_killed();
  // Where messages come one by one, the first one's effects have left before anybody looks for a
  // second one: to look costs two system calls.
  if (one_by_one_ && inbound_left_) {
    inbound_left_ = mesh_.has_messages();
    one_by_one_ = !inbound_left_;
  }
  figures_.tell(began, node_, door_.connections(), mesh_.dropped());
  if (feed_) feed_->turn(began, feed_ready_);
}

void Loop::send_replies() {
  replies_left_ = door_.flush();
  lines_left_ |= door_.sending_took_news();
}

std::size_t Loop::reply_bytes_left() {
  const std::size_t bytes = door_.reply_bytes_left();
  replies_left_ |= bytes > 0;
  return bytes;
}

void Loop::give_reports(link::Receiver& to) {
  mesh_.adjust_monitors(to);
  if (connections_changed_) mesh_.report_connections(to);
}

void Loop::give_messages(link::Receiver& to) {
  if (!inbound_left_) return;
  const Mesh::Received got = mesh_.receive_some(to, one_by_one_ ? 1 : kMeshMessagesPerTurn);
  inbound_left_ = got.maybe_more;
  one_by_one_ |= got.messages == 1 && !inbound_left_;
}

void Loop::give_lines(node::Node& to) {
  door_.tell_socket_events();
  const auto greet = [&] {
    for (const base::ClientId client : door_.take_new()) to.take(node::Came{client});
  };
  const auto on_line = [&](base::ClientId client, std::string_view line) {
    greet();
    to.take(node::Said{client, line});
    return to.accepts_lines();
  };
  if (to.accepts_lines()) door_.read_held(on_line);
  if (lines_left_)
    lines_left_ = door_.receive_some(on_line, kClientPiecesPerTurn, to.accepts_lines());
  greet();
  for (const base::ClientId client : door_.take_gone()) to.take(node::Left{client});
  if (typed_) terminal_->give_lines(to);
}

void Loop::reply(base::ClientId client, base::Rope text) {
  if (client == agent::kTerminal) {
    if (terminal_) terminal_->print(text);
    return;
  }
  door_.reply(client, std::move(text));
}

/// If the process ended with unread input of a client, the kernel would reset that connection, and
/// the lab's master prints an error then. So input that arrived with the last command is read
/// first.
void Loop::end_as_if_killed() {
  door_.say_farewell(kFarewellMax);
  kill(getpid(), SIGKILL);
  _exit(128 + SIGKILL);  // the kernel ignores the signal for process 1 of a container
}

}  // namespace ovid::net
