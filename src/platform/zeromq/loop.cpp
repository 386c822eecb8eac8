#include "platform/zeromq/loop.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <optional>
#include <utility>

#include <sys/random.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "core/base/check.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "platform/zeromq/now.hpp"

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
    : mesh_(context, mesh, stream, links.long_bodies),
      door_(context, door, stream),
      inbound_descriptor_(mesh_.inbound().get(zmq::sockopt::fd)),
      door_descriptor_(door_.socket().get(zmq::sockopt::fd)),
      store_(store),
      node_(links, std::move(agents),
            node::through(between, {mesh_, *this, random, stream, store})),
      figures_(stream, links.nodes),
      relays_feed_((mesh.dynamic && !mesh.is_open) || mesh.key) {
  mesh_.name_peers_by([this, links](base::NodeId peer) { return present(node_, links, peer); });
  mesh_.listener().on_request(Topic::Identity, [this, links](const OperatorRequest& request) {
    if (request.role == Role::Box) return mesh_.listener().respond(request.reply_to, {});
    respond(request.reply_to, encode(identity(links)));
  });
  if (door.connections_max == 0)
    door_.limit(connections_for_clients(mesh.nodes - 1), client_limit());
} catch (const zmq::error_t& error) {
  cannot_start(error);
}

NodeIdentity Loop::identity(const link::Config& links) {
  const Membership& membership = mesh_.listener().membership();
  NodeIdentity own{wire::kVersion, membership.release, links.grid, "", membership.fingerprint};
  for (const auto& [id, member] : membership.members) {
    if (id == links.self)
      own.name = member.name;
    else if (id.value < links.nodes && !node_.peer(id).session)
      own.peers_down[member.name] = mesh_.address(id) + " " + node_.failure(id);
  }
  return own;
}

void Loop::serve(Feed& feed) {
  feed_ = &feed;
  feed.enforce(client_limit());
  if (!relays_feed_) return;
  mesh_.listener().on_request(Topic::Feed, [this](const OperatorRequest& request) {
    if (request.role == Role::Box) return mesh_.listener().respond(request.reply_to, {});
    const bool with_texts = request.role == Role::Operator;
    respond(request.reply_to, feed_->poll(request.reply_to.connection, request.body, with_texts));
  });
}

void Loop::remove(Source& source) {
  for (Registered& each : sources_)
    if (each.source == &source) each.source = nullptr;
}

void Loop::respond(const ReplyTo& to, std::string_view body) {
  mesh_.listener().respond(to, body);
  inbound_left_ = true;
}

void Loop::apply_membership() {
  if (!next_membership_ || turn_began_ < membership_retry_) return;
  // An agent may set the next one when it learns that a peer is down.
  const Membership membership = *next_membership_;
  next_membership_.reset();
  figures_.set_nodes(static_cast<int>(membership.members.size()));
  const auto retry = [&](const std::exception& error) {
    authenticator().warn(std::string("cannot add a peer: ") + error.what());
    if (!next_membership_) next_membership_ = membership;
    membership_retry_ = turn_began_ + 1s;
  };
  try {
    mesh_.set_membership(membership, [this](base::NodeId peer, bool is_member) {
      node_.take(node::PeerChanged{peer, is_member});
    });
  } catch (const zmq::error_t& error) {  // out of descriptors
    retry(error);
  } catch (const base::CannotStart& error) {  // The resolver needs a descriptor too.
    retry(error);
  }
}

void Loop::run(int call_descriptor, const std::function<bool()>& is_over) {
  node_.start(now());
  if (crashed_) end_as_if_killed();
  while (!stopped_ && !ended() && (!wait(call_descriptor) || !is_over())) turn(now());
}

bool Loop::ended() const {
  return failed_ || (crashed_ && terminal_ && terminal_->has_ended());
}

/// Returns when the next turn is due if no descriptor becomes readable. Also updates the sources'
/// descriptors.
base::Time Loop::next_turn(base::Time now) {
  const bool reads = node_.accepts_lines();
  const bool looks = reads || !door_.holds_much();
  base::Time deadline = std::min(node_.deadline(), figures_.due());
  if (next_membership_) deadline = std::min(deadline, membership_retry_);
  for (Registered& each : sources_) {
    const Source::Wait wanted = each.source ? each.source->wait(reads) : Source::Wait{};
    each.descriptor = wanted.descriptor;
    deadline = std::min(deadline, wanted.deadline);
  }
  if (replies_left_) deadline = std::min(deadline, now + kReplyRetry);
  const bool has_lines = door_.has_readable() || (terminal_ && terminal_->holds_lines());
  const bool has_work = inbound_left_ || (feed_ && feed_->has_more()) || (looks && lines_left_) ||
                        (reads && has_lines);
  return has_work ? now : std::max(now, deadline);
}

bool Loop::try_turn(bool may_have_messages) {
  const base::Time began = now();
  if (began >= sleeps_until_) return false;
  const base::Time wakes_at = std::exchange(sleeps_until_, {});
  inbound_left_ = may_have_messages;
  connections_changed_ = feed_ready_ = false;
  for (Registered& each : sources_) each.readable = false;
  turn(began);
  inbound_left_ = inbound_left_ && mesh_.listener().has_messages();
  if (failed_ || next_turn(began) < wakes_at) return false;
  sleeps_until_ = wakes_at;
  return true;
}

bool Loop::wait(int call_descriptor) {
  sources_.remove_if([](const Registered& each) { return each.source == nullptr; });
  const base::Time began = now();
  sleeps_until_ = next_turn(began);
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(sleeps_until_ - began);
  const bool reads = node_.accepts_lines();
  const bool looks = reads || !door_.holds_much();
  const bool holds = terminal_ && terminal_->holds_lines();
  poll_set_.clear();
  const auto watch = [this](int descriptor) {  // poll(2) ignores a negative one
    poll_set_.push_back({nullptr, descriptor, ZMQ_POLLIN, 0});
    return poll_set_.size() - 1;
  };
  for (const Registered& each : sources_) watch(each.descriptor);
  // Polls the sockets' descriptors, because zmq_poll queries each socket four times. But a
  // descriptor reports only what is new (zmq_getsockopt(3), ZMQ_FD), so the loop remembers where
  // something is left.
  const std::size_t call = watch(call_descriptor);
  const std::size_t connections = watch(mesh_.descriptor());
  const std::size_t inbound = watch(shared_ ? shared_->inbound : inbound_descriptor_);
  // While too much is unacknowledged, clients' lines are not taken: a slow peer slows the source.
  // New clients are noticed all the same, until too much input is held.
  const std::size_t door = watch(looks ? door_descriptor_ : -1);
  const std::size_t terminal = watch(reads && terminal_ ? terminal_->descriptor() : -1);
  const std::size_t feed = watch(feed_ ? feed_->descriptor() : -1);
  const std::size_t feed_monitor = watch(feed_ ? feed_->monitor_descriptor() : -1);
  if (store_) watch(store_->descriptor());
  if (shared_) shared_->turns->unlock();
  if (zmq_poll(poll_set_.data(), static_cast<int>(poll_set_.size()), timeout.count()) < 0)
    base::check(zmq_errno() == EINTR, "zmq_poll");
  if (shared_) shared_->turns->lock();
  sleeps_until_ = {};
  const auto readable = [this](std::size_t index) { return poll_set_[index].revents != 0; };
  std::size_t index = 0;
  for (Registered& each : sources_) each.readable = readable(index++);
  connections_changed_ = readable(connections);
  inbound_left_ |= readable(inbound) || shared_.has_value();
  lines_left_ |= readable(door);
  typed_ = holds || readable(terminal);
  feed_ready_ = readable(feed) || readable(feed_monitor);
  return readable(call) || shared_.has_value();
}

void Loop::turn(base::Time began) {
  turn_began_ = began;
  node_.turn(began, *this);
  if (crashed_ && !ended()) end_as_if_killed();
  for (const Registered& each : sources_)
    if (each.source) each.source->flush(began);
  // Where messages come one by one, the first one's effects have left before anybody looks for a
  // second one: to look costs two system calls.
  if (one_by_one_ && inbound_left_) {
    inbound_left_ = mesh_.listener().has_messages();
    one_by_one_ = !inbound_left_;
  }
  figures_.tell(began, node_, door_.connections(), mesh_.listener().dropped());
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
  apply_membership();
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
  if (door_.find_closed(turn_began_) || lines_left_)
    lines_left_ = door_.receive_some(on_line, kClientPiecesPerTurn, to.accepts_lines());
  greet();
  for (const base::ClientId client : door_.take_gone()) to.take(node::Left{client});
  if (typed_) terminal_->give_lines(to);
  for (const Registered& each : sources_)
    if (each.source) each.source->read({turn_began_, each.readable, to.accepts_lines()});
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
