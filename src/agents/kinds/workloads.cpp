#include "agents/kinds/workloads.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "replication/config/topology.hpp"

namespace ovid::app {
namespace {

using config::AgentPlan;
using config::Configuration;
using config::PhysicalId;

constexpr std::string_view kWorkloadKeys = "abc";
constexpr std::size_t kTypedLineBytesMax = agent::kContentsBytesMax - agent::kHeaderBytesMax;
/// Attribute of a terminal: the first so many puts of each incarnation are large.
constexpr const char* kLargePuts = "large_puts";

/// The client behind a terminal, if it is the built-in one and only built-in agents serve it.
std::optional<PhysicalId> built_in_client(const Configuration& grid, PhysicalId terminal) {
  const auto targets = targets_of(grid.agents.at(terminal), 1);
  if (targets.size() != 1) return std::nullopt;
  const PhysicalId client = targets.front().agent;
  if (grid.agents.at(client).protocol != config::kStoreClientProtocol) return std::nullopt;
  for (const PhysicalId server : servers_of(grid, client)) {
    const std::string& protocol = grid.agents.at(server).protocol;
    if (protocol != config::kStoreProtocol && protocol != config::kReplicaProtocol)
      return std::nullopt;
  }
  return client;
}

class StoreRequests {
 public:
  explicit StoreRequests(const WorkloadContext& context)
      : context_(context), any_text_(built_in_client(context.grid, context.agent)) {
    const config::Attributes& attributes = context.grid.agents.at(context.agent).attributes;
    if (attributes.has(kLargePuts)) large_puts_ = attributes.number(kLargePuts);
  }

  std::string operator()() {
    const char key = kWorkloadKeys[context_.random(kWorkloadKeys.size())];
    const std::uint64_t choice = context_.random(10);
    if (choice < 4) return fmt::format("get {}", key);
    if (choice == 4) return fmt::format("delete {}", key);
    std::string& value = written_[key];
    const std::string old = std::exchange(value, context_.unique());
    if (any_text_ && context_.random(4) == 0)
      value += context_.random(2) == 0 ? " and more" : "\nand\\n";
    const char* const quote = old.find(' ') == std::string::npos ? "" : "\"";
    if (choice < 7 && !old.empty())
      return fmt::format("cas {0} {1}{2}{1} {3}", key, quote, old, value);
    std::string put = fmt::format("put {} {}", key, value);
    if (large_puts_-- > 0) put.resize(std::max(put.size(), large_size()), 'x');
    return put;
  }

 private:
  /// At the limit of a line or just below it, or up to the size of a batch.
  std::size_t large_size() const {
    if (context_.random(4) > 0) return context_.random(40'000);
    return kTypedLineBytesMax - context_.random(std::uint64_t{1} << context_.random(14));
  }

  WorkloadContext context_;
  bool any_text_;                        // values may contain spaces and newlines
  std::map<char, std::string> written_;  // by key: the last value
  std::int64_t large_puts_ = 0;
};

/// Adds a copy of a terminal and its client, with ids above all that are in use.
void clone_client(Configuration& grid, PhysicalId terminal, PhysicalId client) {
  std::uint16_t last = 9;  // replicas reserve ports up to this one
  for (const auto& [id, plan] : grid.agents) {
    last = std::max(last, id.value);
    if (!plan.routes.empty()) last = std::max(last, plan.routes.rbegin()->first.value);
  }
  if (last > config::kIdMax - 2) return;
  const PhysicalId new_terminal{++last};
  const PhysicalId new_client{++last};
  const std::int64_t original = grid.agents.at(client).attributes.number("myid");
  for (const PhysicalId server : servers_of(grid, client)) {
    AgentPlan& plan = grid.agents.at(server);
    for (const config::Target& target : targets_of(plan, original))
      plan.routes[{last}].push_back(target.agent == client ? config::Target{new_client, target.port}
                                                           : config::Target{target.agent, last});
  }
  grid.agents[new_terminal] = grid.agents.at(terminal);
  grid.agents[new_terminal].routes[{1}] = {{new_client, 1}};
  grid.agents[new_client] = grid.agents.at(client);
  grid.agents[new_client].routes[{1}] = {{new_terminal, 1}};
  grid.agents[new_client].attributes.set("myid", std::int64_t{last});
}

}  // namespace

TerminalWorkload terminal_workload(const WorkloadContext& context) {
  const AgentPlan& plan = context.grid.agents.at(context.agent);
  const bool has_client = std::ranges::any_of(targets_of(plan, 1), [&](const auto& target) {
    const AgentPlan& client = context.grid.agents.at(target.agent);
    return client.protocol == config::kStoreClientProtocol &&
           std::ranges::count(targets_of(client, 1), context.agent, &config::Target::agent) > 0;
  });
  // A program that has made the terminal its own uses it for some other protocol.
  if (!has_client && plan.type != plan.protocol) return {context.unique};
  return has_client ? store_calls(context) : TerminalWorkload{StoreRequests(context)};
}

TerminalWorkload store_calls(const WorkloadContext& context) {
  TerminalWorkload workload{.next = StoreRequests(context), .awaits_replies = true};
  for (const char key : kWorkloadKeys) workload.final_lines.push_back(fmt::format("get {}", key));
  return workload;
}

TerminalWorkload mutex_workload(const WorkloadContext& /*context*/) {
  return {[count = 0]() mutable -> std::string { return ++count % 2 == 1 ? "lock" : "unlock"; }};
}

void randomize_terminal(Configuration& grid, PhysicalId terminal, const RandomBelow& random) {
  const auto client = built_in_client(grid, terminal);
  // A clone would have no name under which a recording could identify its notes.
  if (!client || grid.is_service() || grid.agents.at(terminal).attributes.has("script")) return;
  if (random(10) == 0) grid.agents.at(terminal).attributes.set(kLargePuts, std::int64_t{2});
  const auto clients = std::count_if(grid.agents.begin(), grid.agents.end(), [](const auto& each) {
    return each.second.protocol == config::kStoreClientProtocol;
  });
  if (clients > 1) return;
  for (std::uint64_t clones = random(3); clones > 0; --clones)
    clone_client(grid, terminal, *client);
}

}  // namespace ovid::app
