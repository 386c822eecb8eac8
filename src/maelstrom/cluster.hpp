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
#include "exec/process.hpp"
#include "maelstrom/nemesis.hpp"
#include "maelstrom/services.hpp"
#include "sim/network/agenda.hpp"

namespace ovid::maelstrom {

/// Ends a test.
struct NodeFailure {
  std::string node{};
  std::string what{};       ///< one line, without the subject
  std::string diagnosis{};  ///< indented lines
  bool is_over_limit = false;
};

struct Traffic {
  struct Counts {
    std::uint64_t sent = 0;
    std::uint64_t received = 0;
  };
  Counts clients{};  ///< from or to one
  Counts servers{};
  std::uint64_t hash = 0;  ///< of all that the nodes have written, with its times
};

/// Each may be empty.
struct Listeners {
  std::function<void(const std::string& node, std::string_view text)> log{};
  std::function<void(const Message& message, bool is_received)> message{};
  std::function<void(observe::AgentEvent event)> event{};
};

/// Its members throw NodeFailure.
class Cluster {
 public:
  /// Borrows both. The nodes have yet to start.
  Cluster(const TestOptions& options, std::uint64_t seed, const Listeners& listeners);

  base::Duration now() const { return agenda_.now().time_since_epoch(); }
  void at(base::Duration time, std::function<void()> action);
  /// Runs the next event. In real time it waits for that, or for a node.
  void step();

  /// Returns its name.
  std::string add_client(std::function<void(Json body)> receive);
  /// A client's request.
  void send(Message message);

  /// Until admit(), it gets only init and the replies of services.
  void start(std::size_t node);
  void admit(std::size_t node);
  bool is_running(std::size_t node) const {
    return nodes_[node].process && !nodes_[node].is_paused;
  }
  /// Ending a kill does not start the nodes.
  void set_fault(const Fault& fault, bool is_active);
  [[noreturn]] void fail(std::size_t node, const std::string& what,
                         bool is_over_limit = false) const;
  /// See exec::Process.
  std::string diagnosis(std::size_t node) const {
    return nodes_[node].process ? nodes_[node].process->diagnosis() : "";
  }
  /// A line on a node's refused system calls; usually empty.
  std::string refusals() const;

  const Traffic& traffic() const { return traffic_; }

 private:
  using Kind = observe::AgentEvent::Kind;
  struct Flight {
    Message message;
    sim::DatagramNetwork::Path path;
    std::uint64_t id;
    std::uint32_t chain;  // the weight of the messages that have caused it, each at once
  };
  struct Node {
    exec::ScratchDirectory directory;  // survives a kill
    std::unique_ptr<exec::Process> process;
    std::optional<base::Duration> deadline;
    bool is_admitted = false;
    bool is_paused = false;
    std::vector<Flight> waiting;
    std::multiset<base::Duration> arrivals;  // of the messages in flight to it
    std::string input;                       // delivered since it last ran
    std::uint32_t chain = 0;                 // the longest of those
  };

  bool is_client(std::size_t address) const {
    return address >= nodes_.size() + kServiceNames.size();
  }
  void send(Message message, std::uint32_t chain);
  void arrive(Flight flight);
  void deliver(Flight flight);
  void release_waiting(std::size_t node);
  void feed(std::size_t node, const Flight& flight);
  void run(std::size_t node);
  void send_output(const std::vector<std::string>& lines, std::uint32_t chain);
  bool poll_nodes();
  void trace(Kind kind, const Flight& flight) const;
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
