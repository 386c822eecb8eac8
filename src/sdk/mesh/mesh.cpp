// The public node puts a lock around the queues, and turns their answers into waits and wake-ups.

#include "ovid/mesh.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <sys/eventfd.h>

#include "core/base/counted.hpp"
#include "platform/zeromq/curve.hpp"
#include "sdk/mesh/node_thread.hpp"
#include "sdk/mesh/queues/bridge.hpp"
#include "sdk/mesh/queues/queues.hpp"
#include "sdk/mesh/settings.hpp"

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

/// A longer timeout could overflow the clock.
constexpr Timeout kForever = std::chrono::years(100);
constexpr std::chrono::seconds kDeadlockAfter = 10s;
constexpr Timeout kDeadlockCheckInterval = 250ms;
/// Nothing acknowledges an acknowledgement, so a closing node gives its last ones this long to be
/// read, before its peers notice the closed port and end their sessions.
constexpr Timeout kCloseGrace = 100ms;

}  // namespace

class [[gnu::visibility("hidden")]] Node::Impl {
 public:
  Impl(const Options& options, const Settings& settings)
      : id_(options.id),
        nodes_(options.nodes),
        linger_(options.linger),
        queues_(options),
        thread_(options, settings, make_bridge([this](const auto& change) { update(change); }),
                [this](const std::string& error) { update([&](Queues&) { failure_ = error; }); }) {}
  ~Impl();

  int checked(int peer) const;
  Sent send(int to, std::string_view bytes, std::optional<Timeout> timeout);
  std::optional<Event> receive(Timeout timeout);
  bool flush(Timeout timeout);
  std::vector<int> alive();
  int descriptor();

 private:
  using Lock = std::unique_lock<std::mutex>;

  template <typename Ready>
  bool wait(Lock & lock, std::condition_variable & changed, Timeout timeout, const Ready& ready) {
    if (ready()) return true;
    return timeout > 0s &&
           changed.wait_for(lock, std::min(timeout, kForever), [&] { return failure_ || ready(); });
  }
  bool wait_for_room(Lock & lock, int to, std::optional<Timeout> timeout);
  void update(const std::function<void(Queues&)>& change);
  void release(Lock & lock);
  void set_level();
  void throw_if_failed() const {
    if (failure_) throw std::runtime_error("the node has failed: " + *failure_);
  }

  const int id_;
  const int nodes_;
  const Timeout linger_;
  const disk::Descriptor readable_ = make_eventfd();
  std::condition_variable arrived_;
  std::condition_variable settled_;

  std::mutex mutex_;  // It guards the members of this paragraph.
  Queues queues_;
  std::optional<std::string> failure_;
  bool is_polled_ = false;  // Until the program asks for `readable_`, it costs no system calls.
  bool is_readable_ = false;
  bool is_woken_ = false;  // The thread will look at the queues again.

  NodeThread thread_;  // It uses all other members, so it starts last.
};

Node::Impl::~Impl() {
  Lock lock(mutex_);
  queues_.close();
  // While this flush lasts, the node's pings carry its own acknowledgements too.
  const Queues::Flush all = queues_.begin_flush();
  thread_.wake();
  wait(lock, settled_, linger_, [&] { return queues_.is_settled(all); });
  wait(lock, settled_, kCloseGrace, [&] { return queues_.alive().empty(); });
  lock.unlock();
  thread_.stop();
  for (const int peer : queues_.alive())
    if (const std::uint64_t count = queues_.unconfirmed(peer); count > 0)
      thread_.warn(fmt::format("closed with {} for peer {}",
                               base::counted(count, "unconfirmed message"), peer));
  if (const std::uint64_t unread = queues_.unread(); unread > 0)
    thread_.warn("closed with " + base::counted(unread, "unread message"));
}

/// The node's thread changes the queues through this function.
void Node::Impl::update(const std::function<void(Queues&)>& change) {
  Lock lock(mutex_);
  change(queues_);
  const bool has_event = queues_.has_event() || failure_;
  is_woken_ = false;
  release(lock);
  if (has_event) arrived_.notify_all();
  settled_.notify_all();
}

/// Every change of the queues ends with this function.
void Node::Impl::release(Lock& lock) {
  set_level();
  const bool wakes = !is_woken_ && queues_.needs_turn();
  is_woken_ = is_woken_ || wakes;
  lock.unlock();
  if (wakes) thread_.wake();
}

void Node::Impl::set_level() {
  if (!is_polled_ || is_readable_ == (queues_.is_readable() || failure_)) return;
  is_readable_ = !is_readable_;
  eventfd_t count = 1;
  is_readable_ ? eventfd_write(readable_.number(), count)
               : eventfd_read(readable_.number(), &count);
}

int Node::Impl::checked(int peer) const {
  if (peer == id_) throw std::invalid_argument(fmt::format("node {} cannot send to itself", id_));
  if (peer < 0 || peer >= nodes_)
    throw std::invalid_argument(fmt::format("unknown peer {}; expected 0..{}", peer, nodes_ - 1));
  return peer;
}

/// Returns false if the session has ended meanwhile. Another thread may already have read that.
bool Node::Impl::wait_for_room(Lock& lock, int to, std::optional<Timeout> timeout) {
  const std::uint64_t session = queues_.sessions_ended(to);
  const auto has_ended = [&] { return queues_.sessions_ended(to) != session; };
  const auto ready = [&] { return has_ended() || queues_.admits(to) != Sent::WouldBlock; };
  std::uint64_t read = queues_.events_read();
  Timeout stalled{};
  while (!wait(lock, settled_, timeout.value_or(kDeadlockCheckInterval), ready) && !timeout) {
    const bool was_read = std::exchange(read, queues_.events_read()) != queues_.events_read();
    stalled = queues_.is_full() && !was_read ? stalled + kDeadlockCheckInterval : 0s;
    if (stalled > kDeadlockAfter)
      throw Deadlock(fmt::format(
          "node {} has waited to send for {} s while its own inbox is full and unread; call "
          "receive(), from another thread or between sends with a timeout",
          id_, kDeadlockAfter.count()));
  }
  return !has_ended();
}

Sent Node::Impl::send(int to, std::string_view bytes, std::optional<Timeout> timeout) {
  if (bytes.size() > kMessageBytesMax)
    throw std::invalid_argument(fmt::format("a message of {} bytes exceeds the limit of {}",
                                            bytes.size(), kMessageBytesMax));
  Lock lock(mutex_);
  if (queues_.admits(to) == Sent::WouldBlock && !wait_for_room(lock, to, timeout))
    return Sent::PeerDown;
  throw_if_failed();
  const Sent result = queues_.send(to, bytes);
  release(lock);
  return result;
}

std::optional<Event> Node::Impl::receive(Timeout timeout) {
  Lock lock(mutex_);
  wait(lock, arrived_, timeout, [this] { return queues_.has_event(); });
  std::optional<Event> event = queues_.receive();
  if (!event) throw_if_failed();
  release(lock);
  return event;
}

bool Node::Impl::flush(Timeout timeout) {
  Lock lock(mutex_);
  const Queues::Flush all = queues_.begin_flush();
  if (timeout > 0s && !queues_.is_settled(all)) thread_.wake();
  wait(lock, settled_, timeout, [&] { return queues_.is_settled(all); });
  const bool confirmed = queues_.end_flush(all);
  throw_if_failed();
  release(lock);
  return confirmed;
}

std::vector<int> Node::Impl::alive() {
  const Lock lock(mutex_);
  throw_if_failed();
  return queues_.alive();
}

int Node::Impl::descriptor() {
  const Lock lock(mutex_);
  is_polled_ = true;
  set_level();
  return readable_.number();
}

KeyPair generate_key_pair() {
  const net::KeyPair pair = net::generate_key_pair();
  return {pair.public_key, pair.secret_key};
}

Node::Node(const Options& options) : impl_(std::make_unique<Impl>(options, settings_of(options))) {}
Node::~Node() = default;
Node::Node(Node&& other) noexcept = default;
Node& Node::operator=(Node&& other) noexcept = default;

Sent Node::send(int peer, std::string_view bytes) {
  return impl_->send(impl_->checked(peer), bytes, std::nullopt);
}

Sent Node::send(int peer, std::string_view bytes, Timeout timeout) {
  return impl_->send(impl_->checked(peer), bytes, timeout);
}

Sent Node::broadcast(std::string_view bytes) {
  return impl_->send(kAllPeers, bytes, std::nullopt);
}

Sent Node::broadcast(std::string_view bytes, Timeout timeout) {
  return impl_->send(kAllPeers, bytes, timeout);
}

Event Node::receive() {
  return impl_->receive(kForever).value();
}

std::optional<Event> Node::receive(Timeout timeout) {
  return impl_->receive(timeout);
}

bool Node::flush(Timeout timeout) {
  return impl_->flush(timeout);
}

std::vector<int> Node::alive() const {
  return impl_->alive();
}

int Node::descriptor() const {
  return impl_->descriptor();
}

}  // namespace ovid::mesh
