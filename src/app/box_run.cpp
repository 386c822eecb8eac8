#include "app/box_run.hpp"

#include <exception>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agents/legacy_json/interface.hpp"
#include "app/launch/exit_status.hpp"
#include "app/launch/node_run.hpp"
#include "platform/disk/loaded_store.hpp"
#include "runtime/server/node/box_directory.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/service/agent_recording.hpp"
#include "runtime/server/service/service_box.hpp"
#include "runtime/server/terminal/terminal_thread.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::app {
namespace {

/// Finds the store of a box whose JSON configuration may have been edited since it was written.
std::optional<compat::MatchedStore> matched_store(const NodeOptions& options,
                                                  const std::vector<node::Hosted>& agents,
                                                  NodeProcess& process) {
  if (!options.box.matches_store) return std::nullopt;
  const config::Configuration& grid = options.box.grid;
  return compat::match_store(
      {grid, options.box.box, options.data, stores_in(options.data),
       [&grid](const std::string& address) { return find_box(grid, address); }},
      agents, [&process](const std::string& what) { process.warn(what); });
}

/// Returns false if the node has failed.
bool run_json_node(NodeOptions& options, NodeProcess& process,
                   std::optional<TerminalThread>& terminal) {
  const BoxOptions& box = options.box;
  sim::SeededRandom disturbing(box.seed ? *box.seed : process.random.next());
  NodeRun node(options, process);
  node.start_recording();
  auto agents =
      compat::agents_of_box(box.kinds, box.grid, box.box, node.first_agent(box.grid.boxes));
  compat::add_run_options(agents, box.kinds, box.grid, box.box, box.disturbance, disturbing);
  if (!box.grid.agents.empty()) terminal.emplace(box.reader);  // Its agents may print.
  auto matched = matched_store(options, agents, process);
  if (!node.reserve(std::move(agents), std::move(matched)) || !node.bind()) return true;
  return node.run({.terminal = terminal ? &terminal->node_end() : nullptr});
}

int json_box(NodeOptions& options, NodeProcess& process) {
  std::optional<TerminalThread> terminal;
  if (!run_json_node(options, process, terminal)) return 1;
  return terminal ? terminal->exit_status() : 0;
}

/// A box of a service keeps these parts when it restarts its node.
struct ServiceProcess {
  std::optional<TerminalThread> terminal;
  GridKnowledge known{};
  ServiceBox::State state{};  ///< The box's state when its last node ended.
};

void assume_id(NodeOptions& options, NodeProcess& process, const GridKnowledge& known) {
  const base::NodeId id = known.node_id(options.box);
  options.mesh.elsewhere = {{id, net::address_of(options.mesh, options.mesh.self)}};
  options.mesh.self = options.links.self = id;
  process.log.set_node(id);
  observe::Names names(known.members.boxes);
  names.set(id, options.box.name());
  process.stream.set_names(names);
  process.log.set_names(names);
}

/// The log level applies only to the lines of attempts, which have fields.
cluster::AgentLog worker_log(Log& log) {
  return [&log](const std::string& agent, base::Severity severity, const std::string& text,
                const base::LogFields& fields) {
    const observe::AgentNote note{agent, severity, text, fields};
    fields.empty() ? log.write(note) : log.read(note);
  };
}

/// Returns false if the node has failed.
bool run_service_node(NodeOptions& options, NodeProcess& process, ServiceProcess& box) {
  // The supervisor borrows these two, so they outlive the node.
  workers::BoxWorkers workers(options.box.kinds, worker_log(process.log));
  std::optional<AgentRecording> trace;
  NodeRun node(options, process);
  if (options.recording.wanted()) trace.emplace(node.recording());
  std::vector<node::Hosted> agents;
  agents.push_back(node.first_agent({}));
  cluster::Supervisor& supervisor =
      add_supervisor(agents, options, workers, process.stream, trace ? &*trace : nullptr);
  if (!box.terminal) box.terminal.emplace(options.box.reader);
  if (!node.reserve(std::move(agents))) return true;
  Readiness readiness;
  // The node's id is in the store, which therefore opens before the ports.
  const auto recover = [&](const auto& contents) { box.known.recover(contents); };
  if (!node.store().open(process.random, recover)) return true;
  assume_id(options, process, box.known);
  node.start_recording();
  if (!node.bind()) return true;
  ServiceBox service({options, box.known, supervisor, node.loop(), node.context(), process.stream,
                      process.log, readiness, workers});
  const bool succeeded = node.run(
      {.terminal = &box.terminal->node_end(), .may_stop = [&] { return service.terminate(); }});
  if (!service.is_terminating() || service.state() == ServiceBox::State::Removed)
    box.state = service.state();
  return succeeded;
}

/// The replicas that have moved away are obsolete values, which no later purge would reach. The
/// purge comes before the rename, so that a box which crashes meanwhile repeats it.
void retire_data(const NodeOptions& options, NodeProcess& process) {
  const std::string path = box_directory_of(options).string();
  try {
    const disk::Folder folder = locked(disk::Folder(path));
    compact_store(folder, load_store(folder), process.random.next());
  } catch (const std::exception& error) {
    process.warn("cannot purge " + path + ": " + error.what());
  }
  process.warn("the grid no longer needs the data in " + retire_box_directory(options));
}

int service_box(NodeOptions& options, NodeProcess& process) {
  for (ServiceProcess box;;) {
    if (!run_service_node(options, process, box)) return 1;
    const ServiceBox::State state = std::exchange(box.state, {});
    const bool restarts = state == ServiceBox::State::Renumbered;
    // A member's id changes only if it was removed, and its name admitted again.
    if (state == ServiceBox::State::Removed || (restarts && box.known.joined))
      retire_data(options, process);
    if (!restarts) return box.terminal->exit_status();
  }
}

}  // namespace

int run_box(const NodeOptions& options) try {
  return run_node_process(options, options.box.grid.is_service() ? service_box : json_box);
} catch (const InvalidSecret& error) {
  return configuration_status(fail_program(error.what()));
}

}  // namespace ovid::app
