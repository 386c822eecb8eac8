#include "platform/zeromq/feed.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <string_view>
#include <utility>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "analysis/feed/json.hpp"
#include "analysis/feed/topics.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/words.hpp"
#include "platform/zeromq/now.hpp"
#include "platform/zeromq/reply_stream.hpp"

namespace ovid::net {
namespace {

/// Longer texts, for example long answers to clients, are shortened.
constexpr std::size_t kTextMax = 256;
/// Events that wait for a listener; further ones are left out for it.
constexpr int kEventsMax = 4096;
/// How long the last events may take to leave when the node ends.
constexpr int kLingerMs = 20;
/// Longer than any topic, with the byte before it.
constexpr std::int64_t kSubscriptionMax = 64;
/// libzmq keeps every subscription, whatever it is for, also with ZMQ_XPUB_MANUAL: about 1.5 KiB
/// each. When there are more of no use than this, who has sent most of them is disconnected.
constexpr std::uint64_t kUselessMax = 1000;
/// So that a flood of subscriptions does not keep the node from its work.
constexpr int kSubscriptionsPerTurn = 1000;
/// How often to look which listeners are still there.
constexpr base::Duration kLookEvery = std::chrono::seconds(1);
/// What else an event takes: most of it is libzmq's I/O thread. Measured as CPU time of the
/// process.
constexpr base::Duration kBesides = std::chrono::microseconds(4);
/// What it takes that there is something to publish, however much: the I/O thread and the listener,
/// which usually shares the processors with the nodes, wake up for it. Measured as what is missing
/// of the rate of broadcasts.
constexpr base::Duration kWakeUps = std::chrono::microseconds(80);
/// More than that is no work, but another process that had the processor.
constexpr base::Duration kTookMax = std::chrono::microseconds(50);

constexpr std::size_t kPollersMax = 64;
/// Of the events that wait for a poll; further ones are left out.
constexpr std::size_t kPollBytesMax = std::size_t{1} << 20;
constexpr base::Duration kPollerTimeout = std::chrono::seconds(5);

using observe::kTexts;
/// One or more for each message of a session.
constexpr observe::Kinds kRanges =
    observe::Kinds::of<observe::RecordsOffered, observe::RecordsSent, observe::RecordsDelivered,
                       observe::RecordsAcknowledged, observe::Heartbeat>();

/// Of a connection: unlike its descriptor, no other one ever has it. See SO_COOKIE in the kernel's
/// include/uapi/asm-generic/socket.h.
std::uint64_t cookie_of(int descriptor) {
  std::uint64_t cookie = 0;
  socklen_t size = sizeof cookie;
  if (getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &cookie, &size) != 0) return 0;
  return cookie;
}

/// Where this end of a connection is; empty if the descriptor is no such connection.
std::string endpoint_of(int descriptor) {
  sockaddr_storage address{};  // at its end, a path is followed by zeros
  socklen_t size = sizeof address - 1;
  if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0) return {};
  if (address.ss_family == AF_UNIX)
    return fmt::format("ipc://{}", reinterpret_cast<const sockaddr_un&>(address).sun_path);
  if (address.ss_family != AF_INET) return {};
  const auto& inet = reinterpret_cast<const sockaddr_in&>(address);
  std::array<char, INET_ADDRSTRLEN> host{};
  inet_ntop(AF_INET, &inet.sin_addr, host.data(), host.size());
  return fmt::format("tcp://{}:{}", host.data(), ntohs(inet.sin_port));
}

std::string why_not(const std::string& endpoint, int error) {
  if (error == EADDRINUSE) return endpoint + " is taken";
  if (error == EINVAL) return endpoint + " is not a valid address";
  return fmt::format("{}: {}", endpoint, zmq_strerror(error));
}

}  // namespace

Feed::Feed(zmq::context_t& context, base::NodeId self, const std::string& endpoint,
           observe::Chronicle& chronicle, disk::Descriptor listener)
    : self_(self),
      endpoint_(endpoint),
      chronicle_(chronicle),
      socket_(context, zmq::socket_type::xpub),
      watch_(context, socket_, observe::SocketRole::Feed, chronicle.stream()) {
  socket_.set(zmq::sockopt::linger, kLingerMs);
  socket_.set(zmq::sockopt::sndhwm, kEventsMax);
  socket_.set(zmq::sockopt::maxmsgsize, kSubscriptionMax);
  socket_.set(zmq::sockopt::xpub_verboser, true);
  if (listener) socket_.set(zmq::sockopt::use_fd, listener.number());
  if (!endpoint.empty() && !try_bind(socket_, endpoint))
    throw base::CannotStart(why_not(endpoint, zmq_errno()));
  listener.release();  // libzmq now owns it.
}

Feed::~Feed() {
  chronicle_.give(*this, {});
  publish();
}

void Feed::serve(base::Time now, bool ready) {
  watch_.tell();
  publish();
  if (pauses_ && budget_.allows(now, observe::Budget::kPause)) go_on();
  bool changed = now >= next_look_ && forget_who_left(now);
  if (std::exchange(published_, false) || unread_ || ready)
    changed = read_subscriptions() || changed;
  if (changed) update_wanted();
}

std::string Feed::poll(const std::string& connection, std::string_view subscriptions,
                       bool with_texts) {
  // Peers choose their routing ids, and must not collect the texts that wait for another one.
  const std::string subscriber = (with_texts ? '+' : '-') + connection;
  if (pollers_.size() >= kPollersMax && !pollers_.contains(subscriber)) return {};
  observe::Kinds kinds;
  for (int count = 0; count < kSubscriptionsPerTurn && !subscriptions.empty(); ++count) {
    const auto [topic, rest] = base::halves_of(subscriptions, '\n');
    kinds = kinds | feed::kinds_of(topic);
    subscriptions = rest;
  }
  if (!with_texts) kinds = kinds - kTexts;
  Poller& poller = pollers_[subscriber];
  poller.expires = now() + kPollerTimeout;
  if (std::exchange(poller.kinds, kinds) != kinds) update_wanted();
  return std::exchange(poller.events, {});
}

void Feed::update_wanted() {
  wanted_ = {};
  for (const auto& [subscriber, poller] : pollers_) wanted_ = wanted_ | poller.kinds;
  for (const auto& [descriptor, listener] : listeners_)
    for (const std::string& topic : listener.topics) wanted_ = wanted_ | feed::kinds_of(topic);
  go_on();
}

bool Feed::read_subscriptions() {
  int count = 0;
  for (zmq::message_t message; count < kSubscriptionsPerTurn && receive(socket_, message); ++count)
    subscribe(message);
  unread_ = count == kSubscriptionsPerTurn;
  return count > 0;
}

void Feed::go_on() {
  pauses_ = false;
  chronicle_.give(*this, wanted_);
}

void Feed::pause() {
  pauses_ = true;
  chronicle_.give(*this, wanted_ - kTexts - kRanges, kRanges);
}

/// libzmq also reports the end of subscriptions that never were, and whatever else somebody sends:
/// only what a connection says of its own subscriptions counts.
void Feed::subscribe(zmq::message_t& message) {
  const std::string_view text = view_of(message);
  if (text.empty()) return;
  const int descriptor = descriptor_of(message);
  Listener& listener = listeners_[descriptor];
  if (const std::uint64_t cookie = cookie_of(descriptor); cookie != listener.cookie)
    listener = {.cookie = cookie, .is_refused = listener.is_refused};  // another one had it before
  const std::string topic(text.substr(1));
  const bool is_useful = text.front() == 0
                             ? listener.topics.erase(topic) > 0
                             : text.front() == 1 && feed::kinds_of(topic) != observe::Kinds() &&
                                   listener.topics.insert(topic).second;
  // The end of a connection is reported without its descriptor.
  if (is_useful || descriptor < 0 || listener.is_refused) return;
  ++listener.useless;
  refuse_the_greediest();
}

void Feed::refuse_the_greediest() {
  std::uint64_t useless = 0;
  auto greediest = listeners_.begin();
  for (auto each = listeners_.begin(); each != listeners_.end(); ++each) {
    useless += each->second.useless;
    if (each->second.useless > greediest->second.useless) greediest = each;
  }
  if (useless <= kUselessMax) return;
  greediest->second.useless = 0;
  greediest->second.is_refused = true;
  if (is_connected(greediest->first)) shutdown(greediest->first, SHUT_RDWR);
}

/// The descriptor may be another connection's by now: then at least one of this feed.
bool Feed::is_connected(int descriptor) const {
  return endpoint_of(descriptor) == endpoint_;
}

/// What a connection has sent before it was refused may be read when the next one has its
/// descriptor, but not for long.
bool Feed::forget_who_left(base::Time now) {
  next_look_ = now + kLookEvery;
  const std::size_t left = std::erase_if(listeners_, [this](const auto& each) {
    return each.first < 0 ? each.second.topics.empty() : !is_connected(each.first);
  });
  for (auto& [descriptor, listener] : listeners_) listener.is_refused = false;
  const auto has_expired = [now](const auto& each) { return now >= each.second.expires; };
  return left + std::erase_if(pollers_, has_expired) > 0;
}

void Feed::take(const observe::Stamp& stamp, const observe::Event& event) {
  // Frequent events leave some time for those that are rare, and matter more.
  const bool is_frequent = kTexts.has(event) || kRanges.has(event);
  if (is_frequent && !budget_.allows(stamp.at)) return pause();
  if (!budget_.allows(stamp.at, -observe::Budget::kSavedMax)) return;
  const std::size_t begin = objects_.size();
  feed::append_object(objects_, self_, stamp, event, kTextMax, chronicle_.stream().names());
  for (auto& [subscriber, poller] : pollers_)
    if (poller.kinds.has(event) && poller.events.size() < kPollBytesMax)
      poller.events.append(objects_, begin) += '\n';
  waiting_.push_back({observe::name_of(event), objects_.size()});
  budget_.spend(std::min(now() - stamp.at, kTookMax) + kBesides);
}

/// All events of a turn at once: the I/O thread wakes up once, and calls the system for many.
void Feed::publish() {
  if (waiting_.empty()) return;
  budget_.spend(kWakeUps);
  std::size_t begin = 0;
  for (const auto& [name, end] : waiting_) {
    zmq::message_t topic(name.data(), name.size());
    zmq::message_t content(objects_.data() + begin, end - begin);
    // An XPUB takes everything.
    if (net::send(socket_, topic, true) == Sent::Yes)
      static_cast<void>(net::send(socket_, content, false));
    begin = end;
    published_ = true;
  }
  waiting_.clear();
  objects_.clear();
}

}  // namespace ovid::net
