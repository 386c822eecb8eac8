#include "ovid/app/program.hpp"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <new>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <sysexits.h>

#include "app/commands/chat/chat.hpp"
#include "app/commands/sim/report.hpp"
#include "app/options.hpp"
#include "cli/results.hpp"
#include "compat/json/interface.hpp"
#include "config/registry.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "drivers/net/loop.hpp"
#include "explore/application/worker_checks.hpp"
#include "kinds/node_kinds.hpp"
#include "labs/chatroom/chat_log.hpp"
#include "maelstrom/exec_kind.hpp"
#include "os/clocks.hpp"
#include "os/growing_memory.hpp"
#include "os/invocation.hpp"
#include "os/processes.hpp"
#include "os/resources.hpp"
#include "os/signals.hpp"
#include "server/log/log.hpp"
#include "server/node/box_directory.hpp"
#include "server/node/node_feed.hpp"
#include "server/node/node_recording.hpp"
#include "server/node/node_store.hpp"
#include "server/options/box_options.hpp"
#include "server/security/credentials.hpp"
#include "server/security/node_keys.hpp"
#include "server/service/agent_recording.hpp"
#include "server/service/service_box.hpp"
#include "server/terminal/terminal_thread.hpp"
#include "sim/network/seeded_random.hpp"
#include "workers/worker_application.hpp"

namespace ovid::app {
namespace {

/// Of a node, or of a box of a JSON configuration.
std::vector<node::Hosted> agents_of(const NodeOptions& options, GrowingMemory& chatrooms_memory,
                                    base::RandomSource& disturbing) {
  const BoxOptions& here = options.box;
  const AgentKinds kinds = node_kinds(chatrooms_memory, here.grid.boxes);
  auto agents = compat::agents_of_box(here.kinds, here.grid, here.box,
                                      {options.agent, kind_of(kinds, options.agent).make({})});
  compat::add_run_options(agents, here.kinds, here.grid, here.box, here.disturbance, disturbing);
  return agents;
}

/// What outlives a node: the box of a service restarts its node if it has assumed the wrong id.
struct NodeProcess {
  net::SystemRandom& random;
  Signals& signals;
  Log& log;
  observe::Stream& stream;
  std::optional<TerminalThread> terminal{};
  GridKnowledge known{};
  ServiceBox::State state{};  ///< when the last node ended

  void warn(const std::string& text) { log.write(observe::OptionRemark{text}); }
};

void assume_id(NodeOptions& options, NodeProcess& process) {
  const base::NodeId id = process.known.node_id(options.box);
  options.mesh.elsewhere = {{id, net::address_of(options.mesh, options.mesh.self)}};
  options.mesh.self = options.links.self = id;
  process.log.set_node(id);
  observe::Names names(process.known.members.boxes);
  names.set(id, options.box.name());
  process.stream.set_names(names);
  process.log.set_names(names);
}

workers::BoxWorkers::Log supervisor_log(Log& log) {
  return [&log](base::Severity severity, const std::string& text) {
    log.write(observe::AgentNote{kSupervisorName, severity, text});
  };
}

/// False if the node has failed.
bool run_node(NodeOptions& options, NodeProcess& process) {
  const BoxOptions& box = options.box;
  observe::Stream& stream = process.stream;
  observe::Chronicle chronicle(stream, Clocks());
  std::optional<NodeRecording> recording;
  AgentRecording agent_recording(recording);
  const auto start_recording = [&] {
    if (!options.recording.wanted()) return;
    recording.emplace(
        options.recording, options.mesh.self, options.mesh.nodes, chronicle,
        [&](const std::string& what) { process.log.read(observe::OptionRemark{what}); });
  };
  GrowingMemory memory(agents::ChatLog::kChunkBytesMax);  // outlives replies in the context
  sim::SeededRandom disturbing(box.seed ? *box.seed : process.random.next());
  std::optional<workers::BoxWorkers> workers;
  std::vector<node::Hosted> agents;
  cluster::Supervisor* supervisor = nullptr;
  if (box.grid.is_service()) {
    agents = node::alone(options.agent, kind_of(node_kinds(memory), options.agent).make({}));
    workers.emplace(box.kinds, supervisor_log(process.log));
    supervisor = &add_supervisor(agents, options, *workers,
                                 options.recording.wanted() ? &agent_recording : nullptr);
  } else {
    start_recording();
    agents = agents_of(options, memory, disturbing);
  }
  if (!process.terminal && (supervisor || !box.grid.agents.empty()))  // they may print
    process.terminal.emplace(box.reader);
  std::optional<Chat> chat;
  if (options.chat) chat.emplace(agents.front().agent, stream);
  // Outlives the sockets: they close at once, while the disk finishes what it has begun.
  NodeStore store(agents, options, {process.signals, stream},
                  [&](const std::string& what) { process.warn(what); });
  options.mesh.resolved = net::resolve_listen_address(options.mesh);
  if (!store.reserve(options.mesh.resolved->address)) return true;
  std::optional<Readiness> readiness;
  if (supervisor) {  // its node id is in the store
    readiness.emplace();
    const auto recover = [&](const auto& contents) { process.known.recover(contents); };
    if (!store.open(process.random, recover)) return true;
    assume_id(options, process);
    start_recording();
  }
  zmq::context_t context = net::make_context();
  net::Loop loop(context, options.mesh, options.door, options.links, std::move(agents),
                 process.random, stream, store.driver(), [&](node::Services services) {
                   if (recording) services.inputs = &*recording;
                   return services;
                 });
  if (!store.open(process.random)) return true;
  std::optional<ServiceBox> service;
  if (supervisor)
    service.emplace(ServiceBox::Parts{options, process.known, *supervisor, loop, context, stream,
                                      process.log, *readiness, *workers});
  stream.tell(observe::NodeStarted{static_cast<int>(box.grid.boxes.size()),
                                   net::listen_address(options.mesh).port, options.door.port});
  for (const std::string& remark : options.remarks) stream.tell(observe::OptionRemark{remark});
  if (chat) chat->begin(options);
  const auto feed = open_feed(context, options.mesh.self, options.feed, chronicle, stream);
  if (feed) loop.serve(*feed);
  if (process.terminal) loop.serve(process.terminal->node_end());
  loop.run(process.signals.descriptor(),
           [&] { return process.signals.end_node(stream) && (!service || service->terminate()); });
  if (!service)
    process.log.close();
  else if (!service->is_terminating() || service->state() == ServiceBox::State::Removed)
    process.state = service->state();
  return !loop.failed();
}

/// The exit status.
int run(NodeOptions options) {
  open_standard_streams();
  if (!options.log_file.empty()) log_into(options.log_file);
  net::SystemRandom random;
  random
      .next();  // may wait for the kernel early at boot; SIGTERM still ends the process by default
  Signals signals;
  claim_resources(options.mesh.nodes);
  keep_receive_buffers();
  Log log(options.mesh.self, options.chat ? log_beside_chat(options.log) : options.log);
  observe::Stream stream;
  stream.give(log, log.kinds());
  NodeProcess process{random, signals, log, stream};
  for (;;) {
    if (!run_node(options, process)) return 1;
    const ServiceBox::State state = std::exchange(process.state, {});
    const bool restarts = state == ServiceBox::State::Renumbered;
    // A member's id changes only if it was removed, and its name admitted again.
    if (state == ServiceBox::State::Removed || (restarts && process.known.joined))
      process.warn("the grid no longer needs the data in " + retire_box_directory(options));
    if (!restarts) return process.terminal ? process.terminal->exit_status() : 0;
  }
}

int fail_program(const char* why) {
  Signals::give_back();
  std::fprintf(stderr, "ovid: %s\n", base::printable_lines(why).c_str());
  return 1;
}

/// The exit status for invalid arguments, files or keys. A service manager that sets the variable
/// can tell them from failures that a restart may repair.
int configuration_status(int usual) {
  const char* const wanted = std::getenv("OVID_SYSEXITS");
  return usual != 0 && wanted != nullptr && std::string_view(wanted) == "1" ? EX_CONFIG : usual;
}

/// False, after printing the reason, if the keys are missing or invalid.
bool load_keys(NodeOptions& options) try {
  options = with_node_keys(options);
  return true;
} catch (const base::CannotStart& error) {
  fail_program(error.what());
  return false;
}

/// Does what the command line asks for; returns the exit status.
struct Serve {
  const Surroundings& around;

  int operator()(const Answer& answer) const { return configuration_status(give(answer)); }
  int operator()(const NodeOptions& options) const try {
    NodeOptions with_keys = options;
    return load_keys(with_keys) ? run(std::move(with_keys)) : configuration_status(1);
  } catch (const InvalidSecret& error) {
    return configuration_status(fail_program(error.what()));
  } catch (const net::UnusableHost& error) {
    if (!options.box.file.empty()) throw;
    fail_program(error.what());
    return 2;  // a usage error, because the name is from the command line
  }
  int operator()(const BenchOptions& options) const { run_bench(options); }
  int operator()(const PythonOptions& options) const { run_python(options); }
  int operator()(const OperatorOptions& options) const { return ended(run_operator(options)); }
  int operator()(const SimOptions& options) const { return ended(run_sim(options)); }
  int operator()(const ExploreOptions& options) const { return ended(run_explore(options)); }
  int operator()(const MaelstromOptions& options) const { return ended(run_maelstrom(options)); }
  int operator()(const TransactionsOptions& options) const {
    return ended(run_transactions(options));
  }
  int operator()(const NewOptions& options) const { return ended(run_new(options)); }
  int operator()(const ExamplesOptions& options) const { return ended(run_examples(options)); }
  int operator()(const DataOptions& options) const { return ended(run_data(options)); }
  int operator()(const ShowOptions& options) const { return ended(run_show(options)); }
  int operator()(const DrawOptions& options) const { return ended(run_draw(options)); }
  int operator()(const ReplayOptions& options) const { return ended(run_replay(options)); }
  int operator()(const DoctorOptions& options) const { return ended(run_doctor(options, around)); }
  int operator()(const WatchOptions& options) const { return ended(run_watch(options)); }
  int operator()(const TopOptions& options) const { return ended(run_top(options)); }
  int operator()(const MetricsOptions& options) const { return ended(run_metrics(options)); }
  int operator()(const ProbeOptions& options) const { return ended(run_probe(options)); }
  int operator()(const GridOptions& options) const { return ended(run_grid(options)); }
  int operator()(const RecordOptions& options) const { return ended(run_record(options)); }
  int operator()(const CheckOptions& options) const { return ended(run_check(options)); }
  int operator()(const LinearizableOptions& options) const {
    return ended(run_linearizable(options));
  }
  int operator()(const KeysOptions& options) const { return ended(run_keys(options)); }
  int operator()(const DeployOptions& options) const { return ended(run_deploy(options)); }
  int operator()(const PlanOptions& options) const { return ended(run_plan(options)); }

  static int ended(int status) { return with_results_written(status); }
};

}  // namespace

int program(int argc, char** argv, AgentKinds kinds) {
  if (!can_throw()) return fail_program("out of memory");
  try {
    Surroundings around = surroundings();
    if (!loader_of(kinds, maelstrom::kExecPrefix)) kinds.push_back(maelstrom::exec_kinds());
    if (!loader_of(kinds, workers::kWorkerPrefix))
      kinds.push_back(
          explore::checked_worker_kinds({RunReport::give_up, RunReport::set_traceback}));
    around.kinds = std::move(kinds);
    around.program = program_invocation_short_name;
    around.invocation = own_program();
    return std::visit(Serve{around}, parse(argc, argv, around));
  } catch (const net::PortTaken& taken) {
    return fail_program(text_of(taken).c_str());
  } catch (const base::CannotStart& error) {
    return fail_program(error.what());
  } catch (const std::system_error& error) {  // no /proc, no thread
    return fail_program(error.what());
  } catch (const std::bad_alloc&) {
    return fail_program("out of memory");
  }
}

}  // namespace ovid::app
