#pragma once

// Puts a lock around the queues, and turns their answers into waits and wake-ups. The public class
// and the Python binding forward to it, so ovid/mesh.hpp has the rules of its members.

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <sys/types.h>
#include <unistd.h>

#include "ovid/mesh.hpp"
#include "sdk/mesh/node_thread.hpp"
#include "sdk/mesh/queues/queues.hpp"

namespace ovid::mesh {

class BlockingNode {
 public:
  /// A thread that waits calls this function every 50 ms, without any lock. An exception from it
  /// ends the wait and reaches the caller. In close(), it only cuts the linger short.
  using InterruptCheck = std::function<void()>;

  explicit BlockingNode(const Options& options, InterruptCheck check = {});
  /// Must not run in a forked child, which has neither the threads nor a usable lock.
  ~BlockingNode();
  bool is_inherited() const { return getpid() != process_; }

  // Without a timeout, a call waits for as long as it takes.
  Sent send(int peer, std::string_view bytes, const std::optional<Timeout>& timeout);
  Sent multicast(std::vector<int> peers, std::string_view bytes,
                 const std::optional<Timeout>& timeout);
  Sent broadcast(std::string_view bytes, const std::optional<Timeout>& timeout);
  std::optional<Event> receive(const std::optional<Timeout>& timeout);
  bool flush(std::optional<Timeout> timeout);
  bool wait_for_peers(std::size_t count, std::optional<Timeout> timeout);

  std::vector<int> alive();
  PeerStatus status(int peer);
  void disconnect(int peer, Timeout pause);
  /// Does nothing in a forked child.
  void close();
  int descriptor();

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Clock = std::chrono::steady_clock;
  class Call;

  BlockingNode(const Options& options, const Settings& settings, InterruptCheck check);
  int require_id(int peer) const;
  Sent send_to(Destination to, std::string_view bytes, const std::optional<Timeout>& timeout);
  Sent send_unlocking(Lock& lock, Destination to, std::string_view bytes,
                      std::optional<Timeout> timeout);
  bool wait_for_room(Lock& lock, Destination to, std::uint64_t session,
                     std::optional<Timeout>& timeout);
  template <typename Ready>
  bool wait(Lock& lock, std::condition_variable& changed, std::optional<Timeout>& timeout,
            const Ready& ready);
  template <typename Ready>
  bool wait_for(Lock& lock, std::condition_variable& changed, std::optional<Timeout>& timeout,
                const Ready& is_over);
  template <typename Ready>
  bool wait_until(Lock& lock, std::condition_variable& changed, Clock::time_point end,
                  const Ready& is_over);
  void notify(std::condition_variable& changed);
  void linger(Lock& lock);
  void stop(Lock& lock);
  void update(const std::function<void(Queues&)>& change);
  [[nodiscard]] bool update_readiness();
  void throw_if_failed() const;
  void throw_if_ended() const;

  const int id_;
  const int nodes_;
  const std::size_t message_bytes_max_;
  const Timeout linger_;
  const InterruptCheck check_;
  const pid_t process_ = getpid();
  const disk::Descriptor readable_ = make_eventfd();
  std::condition_variable arrived_;
  std::condition_variable settled_;
  // The change that a thread awaits at the port, or null. It is written with the lock.
  std::atomic<const std::condition_variable*> watcher_ = nullptr;

  std::mutex mutex_;  // It guards the members of this paragraph.
  Queues queues_;
  std::optional<std::string> failure_;
  int calls_ = 0;           // The calls that the destructor must wait for.
  bool is_polled_ = false;  // Until the program asks for `readable_`, it costs no system calls.
  bool is_readable_ = false;
  bool is_woken_ = false;   // The thread will look at the queues again.
  bool may_reply_ = false;  // The program has read the last message, and sent nothing since.
  std::thread::id closer_;  // The thread that has called close() first.

  NodeThread thread_;  // It uses all other members, so it starts last.
};

}  // namespace ovid::mesh
