#pragma once

// Runs a loop inside somebody else's process: on a thread and in a ZeroMQ context of its own,
// without signals, standard streams or a master port.

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "core/observe/chronicle.hpp"
#include "core/observe/flap_watch.hpp"
#include "core/observe/stream.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/loop.hpp"
#include "sdk/mesh/bridge/bridge.hpp"
#include "sdk/mesh/discovery.hpp"
#include "sdk/mesh/port_watch.hpp"
#include "sdk/mesh/settings.hpp"

namespace ovid::mesh {

/// Makes a loop take a turn. Any thread may use it, and a copy may outlive the loop.
class Waker {
 public:
  int descriptor() const { return event_->number(); }
  void wake() const;

 private:
  std::shared_ptr<const disk::Descriptor> event_ =
      std::make_shared<disk::Descriptor>(make_eventfd());
};

class NodeThread final : private observe::Reader {
 public:
  /// The thread calls this if the loop ends with an error, such as a lack of memory.
  using OnFailure = std::function<void(const std::string& error)>;

  /// Binds the port and starts the thread, or throws CannotStart.
  NodeThread(const Options& options, const Settings& settings, const WithQueues& with_queues,
             OnFailure on_failure);
  ~NodeThread() override { stop(); }

  const Waker& waker() const { return waker_; }
  const PortWatch& port() const { return *port_; }
  /// Returns whether the caller has the priority of the node's thread. Only then may it wait at
  /// port() or call take_turn(), because a lower priority could delay heartbeats.
  bool has_same_priority() const { return own_priority() == priority_; }
  /// Makes the loop take a turn: on the caller's thread if the node's own sleeps, and otherwise on
  /// that one. It never waits. The caller must not hold the lock of the queues.
  void take_turn(bool may_have_messages);
  /// Ends the thread, which closes the sockets.
  void stop();
  /// Logs a warning. The thread must not be running.
  void warn(const std::string& text) { read(observe::OptionRemark{text}); }

 private:
  using Priority = std::pair<int, int>;  // The scheduling policy, and the priority within it.
  static Priority own_priority();
  void open_feed(int port);
  void run();
  void close_sockets();
  void read(const observe::Event& event) override;
  void write(const observe::Event& event);
  void log_lines();

  const base::NodeId self_;
  const std::function<void(std::string_view)> log_;
  const OnFailure on_failure_;
  const Priority priority_ = own_priority();
  const Waker waker_;
  std::atomic<bool> stops_ = false;
  std::optional<PortWatch> port_;

  std::mutex turns_;  // It guards the members of this paragraph, and is locked before the queues.
  bool is_borrowed_ = false;        // Whether the present turn runs on a thread of the program.
  std::vector<std::string> lines_;  // The lines of such turns, which the node's thread logs.
  net::SystemRandom random_;
  observe::FlapWatch flaps_;
  observe::Stream stream_;
  observe::Chronicle chronicle_;
  zmq::context_t context_ = net::make_context();
  std::optional<Discovery> discovery_;
  std::optional<net::Loop> loop_;
  std::optional<net::Feed> feed_;
  int feed_listener_ = -1;  // The listening socket of the feed, which libzmq owns.

  std::thread thread_;
};

}  // namespace ovid::mesh
