#include "sdk/mesh/blocking_node.hpp"

#include <algorithm>
#include <exception>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>
#include <sys/eventfd.h>

#include "core/base/counted.hpp"
#include "sdk/mesh/settings.hpp"

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;
using Phase = Queues::Phase;

/// A longer timeout could overflow the clock.
constexpr Timeout kForever = std::chrono::years(100);
constexpr Timeout kInterruptCheckInterval = 50ms;
constexpr std::chrono::seconds kDeadlockAfter = 10s;
constexpr Timeout kDeadlockCheckInterval = 250ms;
/// Nothing acknowledges an acknowledgement, so a closing node gives its last ones this long to be
/// read, before peers that read no farewell notice the closed port.
constexpr Timeout kCloseGrace = 100ms;

base::Duration bounded(Timeout timeout) {
  return std::chrono::ceil<base::Duration>(timeout > 0s ? std::min(timeout, kForever) : 0s);
}

}  // namespace

/// Holds the lock for a call that changes the queues, and makes the destructor wait for that call.
class BlockingNode::Call {
 public:
  explicit Call(BlockingNode& node) : node_(node), lock_(node.mutex_) { ++node_.calls_; }
  ~Call() {
    if (!lock_) lock_.lock();
    if (--node_.calls_ == 0 && node_.queues_.phase() == Phase::Stopped)
      node_.notify(node_.settled_);
    if (!node_.update_readiness()) return;
    // Unlocks first, so that the woken thread need not wait for the lock. The waker is copied,
    // because the node may be destroyed after the unlock.
    const Waker waker = node_.thread_.waker();
    lock_.unlock();
    waker.wake();
  }
  Lock& lock() { return lock_; }

 private:
  BlockingNode& node_;
  Lock lock_;
};

BlockingNode::BlockingNode(const Options& options, InterruptCheck check)
    : BlockingNode(options, settings_of(options), std::move(check)) {}

BlockingNode::BlockingNode(const Options& options, const Settings& settings, InterruptCheck check)
    : id_(options.id),
      nodes_(id_count(options)),
      message_bytes_max_(options.message_bytes_max),
      linger_(options.linger),
      check_(std::move(check)),
      queues_(options),
      thread_(
          options, settings, [this](const auto& change) { update(change); },
          [this](const std::string& error) {
            update([&](Queues& queues) {
              failure_ = error;
              for (const int peer : std::vector(queues.alive()))
                queues.peer_down(peer, "this node has failed");
            });
          }) {}

BlockingNode::~BlockingNode() {
  try {
    close();
  } catch (...) {  // The interrupt check has cut the linger short.
  }
  Lock lock(mutex_);
  settled_.wait(lock, [this] { return calls_ == 0 && queues_.phase() == Phase::Stopped; });
}

void BlockingNode::notify(std::condition_variable& changed) {
  changed.notify_all();
  if (watcher_ == &changed) thread_.port().interrupt();
}

/// The first thread that waits does so at the port, and takes the turn for each arrival that wakes
/// it. Other threads use the condition variable, and so does the last millisecond.
template <typename Ready>
bool BlockingNode::wait_until(Lock& lock, std::condition_variable& changed, Clock::time_point end,
                              const Ready& is_over) {
  while (watcher_ == nullptr && !is_over()) {
    const auto left = std::chrono::floor<std::chrono::milliseconds>(end - Clock::now());
    if (left <= 0ms || !thread_.has_same_priority()) break;
    watcher_ = &changed;
    lock.unlock();
    const bool may_have_messages = thread_.port().wait(left);
    lock.lock();
    watcher_ = nullptr;
    if (!may_have_messages) continue;
    lock.unlock();
    thread_.take_turn(true);
    lock.lock();
  }
  return changed.wait_until(lock, end, is_over);
}

/// Deducts its time from the timeout, and returns false once that has passed.
template <typename Ready>
bool BlockingNode::wait_for(Lock& lock, std::condition_variable& changed,
                            std::optional<Timeout>& timeout, const Ready& is_over) {
  while (!is_over()) {
    const base::Duration left = bounded(timeout.value_or(kForever));
    if (left == 0s) return false;
    if (update_readiness()) thread_.waker().wake();
    const Clock::time_point began = Clock::now();
    const bool was_woken = wait_until(
        lock, changed, began + (check_ ? std::min(left, bounded(kInterruptCheckInterval)) : left),
        is_over);
    if (check_ && !was_woken) {
      lock.unlock();
      check_();
      lock.lock();
    }
    if (timeout) *timeout -= Clock::now() - began;
  }
  return true;
}

/// A failure of the node ends this wait too.
template <typename Ready>
bool BlockingNode::wait(Lock& lock, std::condition_variable& changed,
                        std::optional<Timeout>& timeout, const Ready& ready) {
  return wait_for(lock, changed, timeout, [&] { return ready() || failure_; });
}

void BlockingNode::close() {
  if (is_inherited()) return;
  Call call(*this);
  if (queues_.phase() != Phase::Open) {
    // A signal handler that the interrupt check runs must not wait for its own thread.
    if (closer_ == std::this_thread::get_id()) return;
    std::optional<Timeout> forever;
    wait_for(call.lock(), settled_, forever, [this] { return queues_.phase() == Phase::Stopped; });
    return;
  }
  closer_ = std::this_thread::get_id();
  std::exception_ptr interruption;
  try {
    linger(call.lock());
  } catch (...) {
    interruption = std::current_exception();
  }
  stop(call.lock());
  if (interruption) std::rethrow_exception(interruption);
}

void BlockingNode::linger(Lock& lock) {
  queues_.enter(Phase::Lingering);
  const Queues::Flush all = queues_.begin_flush();
  notify(arrived_);
  notify(settled_);
  std::optional<Timeout> left = linger_;
  std::optional<Timeout> grace = kCloseGrace;
  wait(lock, settled_, left, [&] { return queues_.is_settled(all); });
  queues_.enter(Phase::Leaving);
  wait(lock, settled_, grace, [this] { return !queues_.may_have_sessions(); });
  wait(lock, settled_, left, [this] { return !queues_.awaits_departure(); });
}

void BlockingNode::stop(Lock& lock) {
  if (lock) lock.unlock();
  thread_.stop();
  // The logger may not call the node, but it may wait for a thread that does.
  std::vector<std::string> remains;
  lock.lock();
  for (int peer = 0; peer < nodes_; ++peer)
    if (const std::uint64_t count = queues_.status(peer).unconfirmed; count > 0)
      remains.push_back(
          fmt::format("{} for peer {}", base::counted(count, "unconfirmed message"), peer));
  if (const std::uint64_t unread = queues_.unread(); unread > 0)
    remains.push_back(base::counted(unread, "unread message"));
  lock.unlock();
  for (const std::string& each : remains) thread_.warn("closed with " + each);
  lock.lock();
  queues_.enter(Phase::Stopped);
  notify(settled_);
}

/// Each turn of the loop changes the queues through this function.
void BlockingNode::update(const std::function<void(Queues&)>& change) {
  Lock lock(mutex_);
  change(queues_);
  const bool has_event = queues_.has_event() || failure_;
  is_woken_ = false;
  const bool wakes = update_readiness();
  lock.unlock();
  if (wakes) thread_.waker().wake();
  if (has_event) notify(arrived_);
  notify(settled_);
}

/// Runs after each change of the queues, before the lock is released. Sets the level of the
/// descriptor, and returns whether the caller must wake the node's thread.
bool BlockingNode::update_readiness() {
  if (is_polled_ && is_readable_ != (queues_.is_readable() || failure_)) {
    is_readable_ = !is_readable_;
    eventfd_t count = 1;
    is_readable_ ? eventfd_write(readable_.number(), count)
                 : eventfd_read(readable_.number(), &count);
  }
  const bool wakes = !is_woken_ && queues_.needs_turn();
  is_woken_ = is_woken_ || wakes;
  return wakes;
}

void BlockingNode::throw_if_failed() const {
  if (failure_) throw std::runtime_error("the node has failed: " + *failure_);
}

void BlockingNode::throw_if_ended() const {
  if (queues_.phase() != Phase::Open) throw Closed(fmt::format("node {} is closed", id_));
  throw_if_failed();
}

int BlockingNode::require_id(int peer) const {
  if (peer < 0 || peer >= nodes_)
    throw std::invalid_argument(fmt::format("unknown peer {}; expected 0..{}", peer, nodes_ - 1));
  return peer;
}

Sent BlockingNode::send(int peer, std::string_view bytes, const std::optional<Timeout>& timeout) {
  require_id(peer);
  return send_to({&peer, 1}, bytes, timeout);
}

Sent BlockingNode::multicast(std::vector<int> peers, std::string_view bytes,
                             const std::optional<Timeout>& timeout) {
  for (const int peer : peers) require_id(peer);
  std::ranges::sort(peers);
  peers.erase(std::unique(peers.begin(), peers.end()), peers.end());
  return send_to(peers, bytes, timeout);
}

Sent BlockingNode::broadcast(std::string_view bytes, const std::optional<Timeout>& timeout) {
  return send_to({&kAllPeers, 1}, bytes, timeout);
}

Sent BlockingNode::send_to(Destination to, std::string_view bytes,
                           const std::optional<Timeout>& timeout) {
  if (bytes.size() > message_bytes_max_)
    throw std::invalid_argument(
        fmt::format("a message of {} bytes exceeds the limit of {}; raise message_bytes_max",
                    bytes.size(), message_bytes_max_));
  Call call(*this);
  throw_if_ended();
  const bool is_slow = fills_batch(bytes.size()) || queues_.admits(to) == Sent::WouldBlock;
  const Sent result =
      is_slow ? send_unlocking(call.lock(), to, bytes, timeout) : queues_.send(to, bytes);
  if (std::ranges::binary_search(to, id_)) notify(arrived_);
  // Other messages wait for the node's thread, so that a burst fills batches.
  if (std::exchange(may_reply_, false) && thread_.has_same_priority() && update_readiness()) {
    call.lock().unlock();
    thread_.take_turn(false);
  }
  return result;
}

/// Releases the lock to wait for room, and to copy a long message. Meanwhile the session may end,
/// and another thread may even read its PeerDown.
Sent BlockingNode::send_unlocking(Lock& lock, Destination to, std::string_view bytes,
                                  std::optional<Timeout> timeout) {
  const std::uint64_t session = queues_.sessions_ended(to);
  if (!wait_for_room(lock, to, session, timeout)) return Sent::PeerDown;
  if (!fills_batch(bytes.size()) || queues_.admits(to) != Sent::Queued)
    return queues_.send(to, bytes);
  lock.unlock();
  Queues::Copy copy = queues_.copy(to, bytes);
  lock.lock();
  return wait_for_room(lock, to, session, timeout) ? queues_.send(to, std::move(copy))
                                                   : Sent::PeerDown;
}

/// Returns false if the session has ended, and true if there is room or the timeout has passed.
bool BlockingNode::wait_for_room(Lock& lock, Destination to, std::uint64_t session,
                                 std::optional<Timeout>& timeout) {
  const auto ready = [&] {
    return queues_.admits(to) != Sent::WouldBlock || queues_.sessions_ended(to) != session ||
           queues_.phase() != Phase::Open;
  };
  if (timeout) wait(lock, settled_, timeout, ready);
  for (Timeout stalled{}; !timeout && !ready();) {
    const std::optional<std::uint64_t> progress = queues_.progress(to);
    if (std::optional pause = kDeadlockCheckInterval; wait(lock, settled_, pause, ready)) break;
    stalled = progress && progress == queues_.progress(to) ? stalled + kDeadlockCheckInterval : 0s;
    if (stalled > kDeadlockAfter)
      throw Deadlock(fmt::format(
          "node {} has waited to send for {} s while its own inbox is full and unread; call "
          "receive(), from another thread or between sends with a timeout",
          id_, kDeadlockAfter.count()));
  }
  throw_if_ended();
  return queues_.sessions_ended(to) == session;
}

std::optional<Event> BlockingNode::receive(const std::optional<Timeout>& timeout) {
  Parts parts;
  std::optional<Event> event;
  {
    Call call(*this);
    if (!queues_.has_event()) {
      std::optional<Timeout> left = timeout;
      wait(call.lock(), arrived_, left,
           [this] { return queues_.has_event() || queues_.phase() != Phase::Open; });
    }
    event = queues_.receive(parts);
    if (!event) throw_if_ended();
    const auto* const message = event ? std::get_if<Message>(&*event) : nullptr;
    if (message != nullptr) may_reply_ = !queues_.has_event();
    if (message != nullptr && message->from == id_) notify(settled_);
  }
  if (!parts.empty()) std::get<Message>(event.value()).bytes = joined(std::move(parts));
  return event;
}

bool BlockingNode::flush(std::optional<Timeout> timeout) {
  Call call(*this);
  const Queues::Flush all = queues_.begin_flush();
  try {
    wait(call.lock(), settled_, timeout, [&] { return queues_.is_settled(all); });
  } catch (...) {
    call.lock().lock();
    queues_.cancel_flush();
    throw;
  }
  const bool confirmed = queues_.end_flush(all);
  throw_if_failed();
  return confirmed;
}

bool BlockingNode::wait_for_peers(std::size_t count, std::optional<Timeout> timeout) {
  Call call(*this);
  const auto is_open = [this] { return queues_.phase() == Phase::Open; };
  const bool is_over = wait(call.lock(), settled_, timeout,
                            [&] { return queues_.alive().size() >= count || !is_open(); });
  throw_if_failed();
  return is_over && is_open();
}

std::vector<int> BlockingNode::alive() {
  const Lock lock(mutex_);
  throw_if_failed();
  return queues_.alive();
}

PeerStatus BlockingNode::status(int peer) {
  const Lock lock(mutex_);
  return queues_.status(require_id(peer));
}

void BlockingNode::disconnect(int peer, Timeout pause) {
  if (require_id(peer) == id_)
    throw std::invalid_argument(fmt::format("node {} cannot disconnect itself", id_));
  const Call call(*this);
  throw_if_failed();
  queues_.disconnect(peer, bounded(pause));
  notify(arrived_);
  notify(settled_);
}

int BlockingNode::descriptor() {
  const Call call(*this);
  is_polled_ = true;
  return readable_.number();
}

}  // namespace ovid::mesh
