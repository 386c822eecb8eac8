#include "ovid/app/agent_kinds.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "labs/paxos/client.hpp"
#include "labs/paxos/controller.hpp"
#include "services/agents/chat.hpp"
#include "services/agents/counter.hpp"
#include "services/agents/dummy.hpp"
#include "services/agents/echo.hpp"
#include "services/agents/mutex.hpp"
#include "services/agents/mutex_promises.hpp"
#include "services/agents/terminal.hpp"
#include "services/kvs/key_value_store.hpp"
#include "services/kvs/store_client.hpp"
#include "services/kvs/store_history.hpp"
#include "services/replication/replica.hpp"
#include "services/replication/replica_promises.hpp"

namespace ovid::app {
namespace {

using config::AttributeKind;
using config::Attributes;
using MadeAgent = std::unique_ptr<agent::Agent>;

constexpr const char* kReplica = "paxos_replica";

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

MadeAgent make_replica(const Attributes& attributes) {
  paxos::Replica::Settings settings{{id_in(attributes)},
                                    ids<paxos::MemberId>(attributes, "replicas")};
  for (const std::int64_t slot : attributes.numbers("skip"))
    settings.skip.push_back(static_cast<paxos::Slot>(slot));
  if (const auto service = ids<agent::VirtualId>(attributes, "service"); !service.empty())
    settings.service = service.front();
  if (attributes.text("propose") == "self") settings.propose = paxos::Propose::Self;
  std::sort(settings.replicas.begin(), settings.replicas.end());
  return std::make_unique<paxos::Replica>(settings);
}

MadeAgent make_client(const Attributes& attributes) {
  using Mode = paxos::Client::Mode;
  return std::make_unique<paxos::Client>(
      id_in(attributes), ids<std::uint16_t>(attributes, "replicas"),
      attributes.text("mode") == "script" ? Mode::Script : Mode::Manual);
}

std::unique_ptr<agent::Promises> promise_of_replicas(const config::Configuration& grid) {
  paxos::ReplicaPromises::Members members;
  for (const auto& [id, plan] : grid.agents) {
    if (plan.type != kReplica) continue;
    paxos::ReplicaPromises::Member member{
        {{id_in(plan.attributes)}, ids<paxos::MemberId>(plan.attributes, "replicas")}};
    if (const auto service = ids<agent::VirtualId>(plan.attributes, "service"); !service.empty())
      member.service = service.front().value;
    members.emplace(id.value, std::move(member));
  }
  return std::make_unique<paxos::ReplicaPromises>(std::move(members));
}

/// Replicas, their clients, and somebody who controls both.
AgentKinds kinds_of_paxos() {
  const config::AttributeRule my_id{.name = "myid", .kind = AttributeKind::Number};
  const config::AttributeRule replicas{.name = "replicas", .kind = AttributeKind::Destinations};
  const config::AttributeRule clients{.name = "clients", .kind = AttributeKind::Destinations};
  return {
      {.type = {.name = kReplica,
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
                                .preset = std::vector<std::int64_t>()}}},
       .make = make_replica,
       .promises = promise_of_replicas,
       .output = "output",
       .restless = true},  // heartbeats
      {.type = {.name = "paxos_client",
                .attributes = {my_id, replicas, {.name = "mode", .choices = {"manual", "script"}}}},
       .make = make_client},
      {.type = {.name = "paxos_controller", .attributes = {replicas, clients, script()}},
       .make = [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<paxos::Controller>(ids<std::uint16_t>(attributes, "replicas"),
                                                    ids<std::uint16_t>(attributes, "clients"));
       },
       .talks_to_person = true,
       .controls_boxes = true},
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
      {{.name = "kvs_replica",
        .aliases = {"kvs"},
        .attributes = {{.name = "log", .required = false}}},
       make<agents::KeyValueStore>},
      {{.name = "kvs_client",
        .aliases = {"client"},
        .attributes = {my_id},
        .destinations = {{1}, {2}}},
       [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<agents::StoreClient>(id_in(attributes));
       },
       false,
       promise<StorePromises>},
      {{.name = "kvs_tty", .aliases = {"tty"}, .attributes = {script()}, .destinations = {{1}}},
       make<agents::Terminal>,
       true},
      {{.name = "counter", .destinations = {{1}}}, make<agents::Counter>},
      {{.name = "dummy"}, make<agents::Dummy>},
      {{.name = "echo", .destinations = {{1}}}, make<agents::Echo>},
      {{.name = "mutex",
        .attributes =
            {my_id,
             {.name = "others", .kind = AttributeKind::Number, .agents_of = config::VirtualId{1}},
             script()},
        .destinations = {{1}}},
       [](const Attributes& attributes) -> MadeAgent {
         return std::make_unique<agents::Mutex>(
             id_in(attributes), static_cast<std::size_t>(attributes.number("others")));
       },
       true,
       promise<agents::MutexPromises>},
  };
  for (AgentKind& each : kinds_of_paxos()) kinds.push_back(std::move(each));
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
