#pragma once

// Starts a node in a real process, and runs it until it ends. A node of the labs needs nothing
// else. A box (app/box_run.hpp) adds its own steps between those of NodeRun.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/observe/chronicle.hpp"
#include "core/observe/stream.hpp"
#include "platform/os/growing_memory.hpp"
#include "platform/os/signals.hpp"
#include "platform/zeromq/loop.hpp"
#include "runtime/server/log/log.hpp"
#include "runtime/server/node/node_recording.hpp"
#include "runtime/server/node/node_store.hpp"
#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// These parts outlive a node, because a box restarts its node if it has assumed the wrong id.
struct NodeProcess {
  net::SystemRandom& random;
  Signals& signals;
  Log& log;
  observe::Stream& stream;

  void warn(const std::string& text) { log.write(observe::OptionRemark{text}); }
};

/// One life of a node. Its owner calls reserve(), bind() and run() in that order, and stops at the
/// first that returns false. The first two return false if a signal has ended the node.
class NodeRun {
 public:
  /// Both arguments are borrowed. The node's id may change in the options until bind().
  NodeRun(NodeOptions& options, NodeProcess& process);

  /// Makes the agent at place 0. A chatroom knows its peers by the names of these boxes.
  node::Hosted first_agent(const std::vector<config::Box>& boxes);
  /// Does nothing unless the options ask for a recording.
  void start_recording();
  /// Takes the agents, and waits until the previous process has released the store and the ports.
  [[nodiscard]] bool reserve(std::vector<node::Hosted> agents,
                             std::optional<compat::MatchedStore> matched = {});
  /// Binds the ports, and then opens the store unless it is open.
  [[nodiscard]] bool bind();

  /// A caller's additions to run().
  struct Hooks {
    net::Terminal* terminal = nullptr;
    std::function<void()> on_start = [] {};
    /// A signal stops the node at once only if this function returns true.
    std::function<bool()> may_stop = [] { return true; };
  };
  /// Returns false if the node has failed.
  bool run(const Hooks& hooks);

  std::optional<NodeRecording>& recording() { return recording_; }
  NodeStore& store() { return *store_; }
  zmq::context_t& context() { return *context_; }
  net::Loop& loop() { return *loop_; }

 private:
  NodeOptions& options_;
  NodeProcess& process_;
  observe::Chronicle chronicle_;
  std::optional<NodeRecording> recording_;
  GrowingMemory memory_;  // The chatroom's memory outlives the replies in the context.
  std::vector<node::Hosted> agents_;
  // The store outlives the sockets: they close at once, while the disk finishes what it has begun.
  std::optional<NodeStore> store_;
  std::optional<zmq::context_t> context_;
  std::optional<net::Loop> loop_;
};

/// Loads the node's keys, prepares the process, and returns the exit status of `body`.
int run_node_process(const NodeOptions& options, int (*body)(NodeOptions&, NodeProcess&));

/// Runs `ovid node` or `ovid chat`, and returns the exit status.
int run_lab_node(const NodeOptions& options);

}  // namespace ovid::app
