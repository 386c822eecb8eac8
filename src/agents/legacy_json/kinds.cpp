#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agents/legacy_json/box/replica_snapshots.hpp"
#include "agents/legacy_json/config/wiring_checks.hpp"
#include "agents/legacy_json/interface.hpp"
#include "agents/legacy_json/kvs/numbered_store.hpp"
#include "agents/legacy_json/kvs/store_client.hpp"
#include "agents/legacy_json/kvs/store_history.hpp"
#include "agents/legacy_json/replication/replica.hpp"
#include "agents/legacy_json/replication/replica_promises.hpp"
#include "labs/paxos/client.hpp"
#include "labs/paxos/controller.hpp"
#include "replication/config/topology.hpp"

namespace ovid::compat {
namespace {

using app::kSnapshotRouteAttribute;
using config::AttributeKind;
using config::Attributes;
using MadeAgent = std::unique_ptr<agent::Agent>;

std::uint16_t id_in(const Attributes& attributes) {
  return static_cast<std::uint16_t>(attributes.number("myid"));
}

template <typename Id>
std::vector<Id> ids(const Attributes& attributes, const char* name) {
  std::vector<Id> all;
  for (const std::int64_t id : attributes.numbers(name))
    all.push_back(Id{static_cast<std::uint16_t>(id)});
  return all;
}

/// Thresholds are not attributes that a file can set; the simulator does.
template <typename Number>
void override_threshold(const Attributes& attributes, const char* name, Number& value) {
  if (attributes.has(name)) value = static_cast<Number>(attributes.number(name));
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

/// In two of three cases, sets the attribute to a power of two below 2^bits.
void shrink_threshold(config::AgentPlan& plan, const char* name, std::uint64_t bits,
                      const app::RandomBelow& random) {
  if (random(3) > 0) plan.attributes.set(name, std::int64_t{1} << random(bits));
}

void randomize_replica(config::Configuration& grid, config::PhysicalId replica,
                       const app::RandomBelow& random) {
  config::AgentPlan& plan = grid.agents.at(replica);
  shrink_threshold(plan, "page_bytes", 12, random);
  shrink_threshold(plan, "batch_bytes", 16, random);
  shrink_threshold(plan, "checkpoint_bytes", 14, random);
  shrink_threshold(plan, "pipeline_slots", 2, random);
  // The log is truncated only as far as every member reports.
  const std::int64_t slots = std::int64_t{1} << random(7);
  plan.attributes.set("truncation_slots", slots);
  // Snapshots only where the log is short anyway, because other bugs need a long one to replay. A
  // store in another box may stay down, and then its replica has no snapshot to offer.
  const auto service = service_of(plan);
  if (slots == 2 && !service.empty() && grid.agents.at(service.front().agent).box == plan.box)
    plan.attributes.set("retained_bytes", std::int64_t{512});
}

app::TerminalWorkload controller_workload(const app::WorkloadContext& context) {
  return {[context]() -> std::string {
    const auto& clients = context.grid.agents.at(context.agent).attributes.numbers("clients");
    if (clients.empty() || context.random(4) == 0) return "dump";
    return fmt::format("req {} {}", clients[context.random(clients.size())], context.unique());
  }};
}

}  // namespace

MadeAgent make_service_store(std::size_t capacity) {
  return std::make_unique<agents::NumberedStore>(agents::KeyValueStore::Service{capacity});
}

MadeAgent make_store(const Attributes& attributes) {
  std::size_t checkpoint_bytes = agents::NumberedStore::kCheckpointBytes;
  override_threshold(attributes, "checkpoint_bytes", checkpoint_bytes);
  std::optional<agent::VirtualId> replica;
  if (attributes.has(kSnapshotRouteAttribute))
    replica = {static_cast<std::uint16_t>(attributes.number(kSnapshotRouteAttribute))};
  return std::make_unique<agents::NumberedStore>(checkpoint_bytes, replica);
}

void randomize_store(config::Configuration& grid, config::PhysicalId store,
                     const app::RandomBelow& random) {
  if (!grid.is_service()) shrink_threshold(grid.agents.at(store), "checkpoint_bytes", 14, random);
}

app::AgentKind store_client_kind() {
  return {.type = {.name = config::kStoreClientProtocol,
                   .aliases = {"client"},
                   .attributes = {{.name = "myid", .kind = AttributeKind::Number}},
                   .destinations = {{1}, {2}},
                   .check_wiring = config::check_store_client},
          .make =
              [](const Attributes& attributes) {
                return std::make_unique<agents::StoreClient>(id_in(attributes));
              },
          .promises =
              [](const config::Configuration& grid) {
                return std::make_unique<app::StorePromises>(grid);
              }};
}

app::AgentKinds paxos_kinds() {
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
      {.type =
           {.name = "paxos_controller",
            .attributes = {replicas,
                           clients,
                           {.name = "script", .kind = AttributeKind::Texts, .required = false}}},
       .make = [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<paxos::Controller>(ids<std::uint16_t>(attributes, "replicas"),
                                                    ids<std::uint16_t>(attributes, "clients"));
       },
       .talks_to_person = true,
       .controls_boxes = true,
       .workload = controller_workload},
  };
}

}  // namespace ovid::compat
