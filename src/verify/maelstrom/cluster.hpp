#pragma once

// The nodes and services of a test, and the messages between them, on the simulator's agenda.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "verify/exec/process.hpp"
#include "verify/maelstrom/nemesis.hpp"
#include "verify/maelstrom/services.hpp"
#include "verify/sim/network/agenda.hpp"

namespace ovid::maelstrom {

/// Thrown when a node crashes or violates the protocol, which ends the test.
struct NodeFailure {
  std::string node{};
  std::string what{};       ///< one line, which follows the node's name
  std::string diagnosis{};  ///< indented lines
  bool is_over_limit = false;
};

struct Traffic {
  struct Counts {
    std::uint64_t sent = 0;
    std::uint64_t received = 0;
  };
  Counts clients{};  ///< messages from or to a client
  Counts servers{};
  std::uint64_t hash = 0;  ///< covers every line that the nodes wrote, and its time
};

/// Callbacks that observe a test. Each of them may be empty.
struct Listeners {
  std::function<void(const std::string& node, std::string_view text)> log{};
  std::function<void(const Message& message, bool is_received)> message{};
  std::function<void(observe::AgentEvent event)> event{};
};

/// Any member function may throw NodeFailure.
class Cluster {
 public:
  /// Borrows the options and the listeners. No node runs until start() is called for it.
  Cluster(const TestOptions& options, std::uint64_t seed, const Listeners& listeners);

  base::Duration now() const { return agenda_.now().time_since_epoch(); }
  void at(base::Duration time, std::function<void()> action);
  /// Runs the next event. In real time, it waits until that is due or a node writes output.
  void step();

  /// Registers a client with a callback for its replies, and returns the client's name.
  std::string add_client(std::function<void(Json body)> receive);
  /// Sends a client's request.
  void send(Message message);

  /// Starts the node's process. Until admit(), the node gets only init and replies from services.
  void start(std::size_t node);
  void admit(std::size_t node);
  bool is_running(std::size_t node) const {
    return nodes_[node].process && !nodes_[node].is_paused;
  }
  /// Begins or ends a fault. After a kill has ended, the caller must start the nodes again.
  void set_fault(const Fault& fault, bool is_active);
  [[noreturn]] void fail(std::size_t node, const std::string& what,
                         bool is_over_limit = false) const;
  /// Returns exec::Process::diagnosis() of the node, if it has a process.
  std::string diagnosis(std::size_t node) const {
    return nodes_[node].process ? nodes_[node].process->diagnosis() : "";
  }
  /// Returns a line about the first node with refused system calls, or an empty string.
  std::string refusals() const;

  const Traffic& traffic() const { return traffic_; }

 private:
  using Kind = observe::AgentEvent::Kind;
  struct Envelope {
    Message message;
    sim::DatagramNetwork::Path path;
    std::uint64_t id;
    std::uint32_t chain;        // the total weight of its causal chain; see kChainMax
    bool is_stale;              // It is a reply from an old version of seq-kv.
    std::string description{};  // for the trace, if there is one
  };
  struct Node {
    exec::ScratchDirectory directory;  // survives a kill
    std::unique_ptr<exec::Process> process;
    std::optional<base::Duration> deadline;
    bool is_admitted = false;
    bool is_paused = false;
    std::vector<Envelope> waiting;
    std::multiset<base::Duration> arrivals;  // of the messages in flight to it
    std::string input;                       // delivered since it last ran
    std::uint32_t chain = 0;                 // the heaviest chain among those messages
  };

  bool is_client(std::size_t address) const {
    return address >= nodes_.size() + kServiceNames.size();
  }
  void send(Message message, std::uint32_t chain, bool is_stale = false);
  void arrive(Envelope envelope);
  void deliver(Envelope envelope);
  void release_waiting(std::size_t node);
  void feed(std::size_t node, const Envelope& envelope);
  void run(std::size_t node);
  void send_output(const std::vector<std::string>& lines, std::uint32_t chain);
  bool poll_nodes();
  void trace(Kind kind, const Envelope& envelope) const;
  void trace(Kind kind, const std::string& agent, const std::string& text = {}) const;

  const TestOptions& options_;
  const Listeners& listeners_;
  sim::SeededRandom random_;
  sim::DatagramNetwork network_;
  Services services_;
  sim::Agenda agenda_;
  std::map<std::uint64_t, std::function<void()>> actions_;  // by the token of their event
  std::uint64_t last_token_ = 0;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();

  std::map<std::string, std::size_t> addresses_;  // nodes, then services, then clients
  std::vector<Node> nodes_;
  std::map<std::size_t, std::function<void(Json)>> clients_;
  std::map<std::string, Json> unanswered_;  // the msg_id of each client's open request
  std::size_t in_flight_ = 0;
  Traffic traffic_;
};

}  // namespace ovid::maelstrom
