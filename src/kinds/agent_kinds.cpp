#include "ovid/app/agent_kinds.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "compat/json/kvs/store_client.hpp"
#include "compat/json/kvs/store_history.hpp"
#include "compat/json/replication/replica.hpp"
#include "compat/json/replication/replica_promises.hpp"
#include "compat/json/replication/replica_snapshots.hpp"
#include "config/topology.hpp"
#include "config/wiring_checks.hpp"
#include "kinds/agents/chat.hpp"
#include "kinds/agents/counter.hpp"
#include "kinds/agents/dummy.hpp"
#include "kinds/agents/echo.hpp"
#include "kinds/agents/mutex.hpp"
#include "kinds/agents/mutex_promises.hpp"
#include "kinds/agents/terminal.hpp"
#include "kinds/examples/lease.hpp"
#include "kinds/examples/orders.hpp"
#include "kinds/examples/stock.hpp"
#include "kinds/service_spec.hpp"
#include "kinds/workloads.hpp"
#include "kvs/key_value_store.hpp"
#include "kvs/store_traits.hpp"
#include "labs/paxos/client.hpp"
#include "labs/paxos/controller.hpp"

namespace ovid::app {
namespace {

using config::AttributeKind;
using config::Attributes;
using MadeAgent = std::unique_ptr<agent::Agent>;

/// An agent without attributes.
template <typename Agent>
MadeAgent make(const Attributes&) {
  return std::make_unique<Agent>();
}

MadeAgent make_chat(const Attributes& attributes) {
  std::vector<agent::VirtualId> contacts;
  for (const std::int64_t id : attributes.numbers("contacts"))
    contacts.push_back({static_cast<std::uint16_t>(id)});
  return std::make_unique<agents::Chat>(attributes.text("myname"), std::move(contacts));
}

std::uint16_t id_in(const Attributes& attributes) {
  return static_cast<std::uint16_t>(attributes.number("myid"));
}

template <typename Promises>
std::unique_ptr<agent::Promises> promise(const config::Configuration& grid) {
  if constexpr (std::is_constructible_v<Promises, const config::Configuration&>)
    return std::make_unique<Promises>(grid);
  else
    return std::make_unique<Promises>();
}

/// What a simulated person types.
config::AttributeRule script() {
  return {.name = "script", .kind = AttributeKind::Texts, .required = false};
}

template <typename Id>
std::vector<Id> ids(const Attributes& attributes, const char* name) {
  std::vector<Id> all;
  for (const std::int64_t id : attributes.numbers(name))
    all.push_back(Id{static_cast<std::uint16_t>(id)});
  return all;
}

/// Thresholds are not attributes that a file can set; the simulator does (workloads.hpp).
template <typename Number>
void override_threshold(const Attributes& attributes, const char* name, Number& value) {
  if (attributes.has(name)) value = static_cast<Number>(attributes.number(name));
}

std::vector<config::WiringError> check_kvs(const config::Configuration& grid,
                                           config::PhysicalId store) {
  const config::AgentPlan& plan = grid.agents.at(store);
  if (!grid.is_service() && plan.attributes.has("capacity"))
    return {{"attrs.capacity", "the capacity is fixed in a JSON configuration", "a service file"}};
  for (const auto& [id, client] : grid.agents)
    if (plan.shards > 1 && client.protocol == config::kStoreClientProtocol &&
        std::ranges::count(targets_of(client, 2), store, &config::Target::agent) > 0)
      return {{"shards", "a kvs_client cannot use a sharded store",
               "1, or a direct route to the store instead of " + client.name}};
  return {};
}

MadeAgent make_store(const Attributes& attributes) {
  if (attributes.has(kServiceAgentAttribute)) {
    agents::KeyValueStore::Service service;
    if (attributes.has("capacity"))
      service.capacity = static_cast<std::size_t>(attributes.number("capacity"));
    return std::make_unique<agents::KeyValueStore>(service);
  }
  std::size_t checkpoint_bytes = agents::KeyValueStore::kCheckpointBytes;
  override_threshold(attributes, "checkpoint_bytes", checkpoint_bytes);
  std::optional<agent::VirtualId> replica;
  if (attributes.has(kSnapshotRouteAttribute))
    replica = {static_cast<std::uint16_t>(attributes.number(kSnapshotRouteAttribute))};
  return std::make_unique<agents::KeyValueStore>(checkpoint_bytes, replica);
}

MadeAgent make_replica(const Attributes& attributes) {
  paxos::Replica::Settings settings{{id_in(attributes)},
                                    ids<paxos::MemberId>(attributes, "replicas")};
  for (const std::int64_t slot : attributes.numbers("skip"))
    settings.skip.push_back(static_cast<paxos::Slot>(slot));
  if (const auto service = ids<agent::VirtualId>(attributes, "service"); !service.empty())
    settings.service = service.front();
  if (attributes.text("propose") == "self") settings.propose = paxos::Propose::Self;
  override_threshold(attributes, "page_bytes", settings.thresholds.page_bytes);
  override_threshold(attributes, "batch_bytes", settings.thresholds.batch_bytes);
  override_threshold(attributes, "checkpoint_bytes", settings.thresholds.checkpoint_bytes);
  override_threshold(attributes, "pipeline_slots", settings.thresholds.pipeline_slots);
  override_threshold(attributes, "truncation_slots", settings.thresholds.truncation_slots);
  override_threshold(attributes, "retained_bytes", settings.retained_bytes);
  settings.snapshots = attributes.has(kSnapshotRouteAttribute);
  std::sort(settings.replicas.begin(), settings.replicas.end());
  return std::make_unique<paxos::Replica>(settings);
}

MadeAgent make_client(const Attributes& attributes) {
  using Mode = paxos::Client::Mode;
  return std::make_unique<paxos::Client>(
      id_in(attributes), ids<std::uint16_t>(attributes, "replicas"),
      attributes.text("mode") == "script" ? Mode::Script : Mode::Manual);
}

/// Whether everyone who sends requests to this replica can send them to its whole group.
bool clients_can_fail_over(const config::Configuration& grid, config::PhysicalId replica) {
  const auto group = group_of(grid, replica);
  return std::all_of(grid.agents.begin(), grid.agents.end(), [&](const auto& agent) {
    std::set<config::PhysicalId> servers;
    for (const auto& [id, targets] : agent.second.routes)
      for (const config::Target& target : targets)
        if (target.port == paxos::Replica::kFromClients.value) servers.insert(target.agent);
    return !servers.contains(replica) ||
           std::includes(servers.begin(), servers.end(), group.begin(), group.end());
  });
}

std::unique_ptr<agent::Promises> promise_of_replicas(const config::Configuration& grid) {
  paxos::ReplicaPromises::Members members;
  for (const auto& [id, plan] : grid.agents) {
    if (plan.protocol != config::kReplicaProtocol) continue;
    paxos::ReplicaPromises::Member member{
        {{id_in(plan.attributes)}, ids<paxos::MemberId>(plan.attributes, "replicas")}};
    if (const auto service = ids<agent::VirtualId>(plan.attributes, "service"); !service.empty())
      member.service = service.front().value;
    for (const config::PhysicalId each : group_of(grid, id))
      member.group_agents.push_back(each.value);
    if (const auto service = service_of(plan); !service.empty())
      member.service_agent = service.front().agent.value;
    member.clients_can_fail_over = clients_can_fail_over(grid, id);
    members.emplace(id.value, std::move(member));
  }
  return std::make_unique<paxos::ReplicaPromises>(std::move(members));
}

AgentKind store_kind() {
  return {.type = {.name = config::kStoreProtocol,
                   .aliases = {"kvs"},
                   .attributes = {{.name = "log", .required = false},
                                  {.name = "capacity",
                                   .kind = AttributeKind::Number,
                                   .required = false,
                                   .min = 1,
                                   .max = std::int64_t{1} << 40}},
                   .check_wiring = check_kvs},
          .make = make_store,
          .randomize = randomize_store,
          .rare_states = {"duplicate write suppressed", "store checkpointed"},
          .traits = agents::store_traits(),
          .calls = store_calls};
}

/// Replicas, their clients, and somebody who controls both.
AgentKinds kinds_of_paxos() {
  const config::AttributeRule my_id{.name = "myid", .kind = AttributeKind::Number};
  const config::AttributeRule replicas{.name = "replicas", .kind = AttributeKind::Destinations};
  const config::AttributeRule clients{.name = "clients", .kind = AttributeKind::Destinations};
  return {
      {.type = {.name = config::kReplicaProtocol,
                .attributes = {my_id,
                               replicas,
                               clients,
                               {.name = "output", .required = false},
                               {.name = "skip",
                                .kind = AttributeKind::Numbers,
                                .required = false,
                                .preset = std::vector<std::int64_t>()},
                               {.name = "propose",
                                .required = false,
                                .preset = std::string("leader"),
                                .choices = {"leader", "self"}},
                               {.name = "service",
                                .kind = AttributeKind::Destinations,
                                .required = false,
                                .preset = std::vector<std::int64_t>()}},
                .check_wiring = config::check_replica},
       .make = make_replica,
       .promises = promise_of_replicas,
       .output = "output",
       .restless = true,  // heartbeats
       .randomize = randomize_replica,
       .rare_states = {"answered while catching up", "batch full", "catch-up in pages",
                       "log checkpointed", "log truncated", "log truncated ahead of a replica",
                       "phase 1 in pages", "query of an earlier incarnation ignored",
                       "replica with lost data excluded", "requests share a slot",
                       "slot recovered by a new leader", "snapshot installed"}},
      {.type = {.name = "paxos_client",
                .attributes = {my_id, replicas, {.name = "mode", .choices = {"manual", "script"}}},
                .check_wiring = config::check_paxos_client},
       .make = make_client},
      {.type = {.name = "paxos_controller", .attributes = {replicas, clients, script()}},
       .make = [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<paxos::Controller>(ids<std::uint16_t>(attributes, "replicas"),
                                                    ids<std::uint16_t>(attributes, "clients"));
       },
       .talks_to_person = true,
       .controls_boxes = true,
       .workload = controller_workload},
  };
}

}  // namespace

AgentKinds kinds_of_ovid() {
  const config::AttributeRule my_id{.name = "myid", .kind = AttributeKind::Number};
  AgentKinds kinds{
      {{.name = "chat",
        .attributes = {{.name = "myname"},
                       {.name = "contacts", .kind = AttributeKind::Destinations},
                       script()}},
       make_chat,
       true},
      store_kind(),
      {{.name = config::kStoreClientProtocol,
        .aliases = {"client"},
        .attributes = {my_id},
        .destinations = {{1}, {2}},
        .check_wiring = config::check_store_client},
       [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<agents::StoreClient>(id_in(attributes));
       },
       false,
       promise<StorePromises>},
      {.type = {.name = "kvs_tty",
                .aliases = {"tty"},
                .attributes = {script()},
                .destinations = {{1}},
                .check_wiring = config::check_terminal},
       .make = make<agents::Terminal>,
       .talks_to_person = true,
       .workload = terminal_workload,
       .randomize = randomize_terminal},
      {{.name = "counter", .destinations = {{1}}}, make<agents::Counter>},
      {{.name = "dummy"}, make<agents::Dummy>},
      {{.name = "echo", .destinations = {{1}}}, make<agents::Echo>},
      {.type = {.name = "mutex",
                .attributes = {my_id,
                               {.name = "others",
                                .kind = AttributeKind::Number,
                                .agents_of = config::VirtualId{1}},
                               script()},
                .destinations = {{1}}},
       .make = [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<agents::Mutex>(
             id_in(attributes), static_cast<std::size_t>(attributes.number("others")));
       },
       .talks_to_person = true,
       .promises = promise<agents::MutexPromises>,
       .workload = mutex_workload},
  };
  for (AgentKind& each : kinds_of_paxos()) kinds.push_back(std::move(each));
  kinds.insert(kinds.end(),
               {examples::lease_kind(), examples::orders_kind(), examples::stock_kind()});
  for (AgentKind& each : kinds) each.type.protocol = each.type.name;
  return kinds;
}

AgentKind kind_of_ovid(std::string_view name) {
  for (AgentKind& each : kinds_of_ovid()) {
    const auto& aliases = each.type.aliases;
    if (each.type.name == name || std::find(aliases.begin(), aliases.end(), name) != aliases.end())
      return std::move(each);
  }
  throw std::invalid_argument("Ovid has no kind of agents named " + std::string(name));
}

}  // namespace ovid::app
