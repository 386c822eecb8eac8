#include "app/launch/node_run.hpp"

#include <algorithm>
#include <utility>

#include "agents/kinds/node_kinds.hpp"
#include "app/commands/chat/chat.hpp"
#include "app/launch/exit_status.hpp"
#include "labs/chatroom/chat_log.hpp"
#include "platform/os/clocks.hpp"
#include "platform/os/resources.hpp"
#include "runtime/server/node/node_feed.hpp"
#include "runtime/server/security/node_keys.hpp"

namespace ovid::app {
namespace {

/// Prints the reason if the keys are missing or invalid.
std::optional<NodeOptions> load_keys(const NodeOptions& options) try {
  return with_node_keys(options);
} catch (const base::CannotStart& error) {
  fail_program(error.what());
  return std::nullopt;
}

int lab_node(NodeOptions& options, NodeProcess& process) {
  std::optional<Chat> chat;  // The node's agent reports to the chat, which therefore outlives it.
  NodeRun node(options, process);
  node.start_recording();
  std::vector<node::Hosted> agents;
  agents.push_back(node.first_agent(options.box.grid.boxes));
  if (options.chat) chat.emplace(agents.front().agent, process.stream);
  if (!node.reserve(std::move(agents)) || !node.bind()) return 0;
  const auto begin_chat = [&] {
    if (chat) chat->begin(options);
  };
  return node.run({.terminal = chat ? &chat->node_end() : nullptr, .on_start = begin_chat}) ? 0 : 1;
}

}  // namespace

NodeRun::NodeRun(NodeOptions& options, NodeProcess& process)
    : options_(options),
      process_(process),
      chronicle_(process.stream, Clocks()),
      memory_(agents::ChatLog::kChunkBytesMax) {}

node::Hosted NodeRun::first_agent(const std::vector<config::Box>& boxes) {
  const AgentKinds kinds = node_kinds(memory_, boxes);
  const auto kind = std::ranges::find_if(
      kinds, [this](const AgentKind& each) { return each.type.name == options_.agent; });
  return {options_.agent, kind->make({})};
}

void NodeRun::start_recording() {
  if (!options_.recording.wanted()) return;
  recording_.emplace(
      options_.recording, options_.mesh.self, options_.mesh.nodes, chronicle_,
      [this](const std::string& what) { process_.log.read(observe::OptionRemark{what}); });
}

bool NodeRun::reserve(std::vector<node::Hosted> agents,
                      std::optional<compat::MatchedStore> matched) {
  agents_ = std::move(agents);
  store_.emplace(agents_, options_, Predecessor(process_.signals, process_.stream),
                 std::move(matched));
  options_.mesh.resolved = net::resolve_listen_address(options_.mesh);
  return store_->reserve(options_.mesh.resolved->address);
}

bool NodeRun::bind() {
  loop_.emplace(context_.emplace(net::make_context()), options_.mesh, options_.door, options_.links,
                std::move(agents_), process_.random, process_.stream, store_->driver(),
                [this](node::Services services) {
                  if (recording_) services.inputs = &*recording_;
                  return services;
                });
  return store_->open(process_.random);
}

bool NodeRun::run(const Hooks& hooks) {
  observe::Stream& stream = process_.stream;
  const config::Configuration& grid = options_.box.grid;
  stream.tell(observe::NodeStarted{static_cast<int>(grid.boxes.size()),
                                   net::listen_address(options_.mesh).port, options_.door.port});
  for (const std::string& remark : options_.remarks) stream.tell(observe::OptionRemark{remark});
  hooks.on_start();
  const auto feed = open_feed(*context_, options_.mesh.self, options_.feed, chronicle_, stream);
  if (feed) loop_->serve(*feed);
  if (hooks.terminal != nullptr) loop_->serve(*hooks.terminal);
  loop_->run(process_.signals.descriptor(),
             [&] { return process_.signals.end_node(stream) && hooks.may_stop(); });
  if (!grid.is_service()) process_.log.close();
  return !loop_->failed();
}

int run_node_process(const NodeOptions& options, int (*body)(NodeOptions&, NodeProcess&)) {
  std::optional<NodeOptions> with_keys = load_keys(options);
  if (!with_keys) return configuration_status(1);
  open_standard_streams();
  if (!options.log_file.empty()) log_into(options.log_file);
  net::SystemRandom random;
  // The first number may wait for the kernel early at boot, while SIGTERM still ends the process.
  random.next();
  Signals signals;
  claim_resources(options.mesh.nodes);
  keep_receive_buffers();
  Log log(options.mesh.self, options.chat ? log_beside_chat(options.log) : options.log);
  observe::Stream stream;
  stream.give(log, log.kinds());
  NodeProcess process{random, signals, log, stream};
  return body(*with_keys, process);
}

int run_lab_node(const NodeOptions& options) try {
  return run_node_process(options, lab_node);
} catch (const net::UnusableHost& error) {
  fail_program(error.what());
  return 2;  // The name is from the command line, so this is a usage error.
}

}  // namespace ovid::app
