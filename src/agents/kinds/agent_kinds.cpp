#include "ovid/app/agent_kinds.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include "agents/kinds/agents/chat.hpp"
#include "agents/kinds/agents/counter.hpp"
#include "agents/kinds/agents/dummy.hpp"
#include "agents/kinds/agents/echo.hpp"
#include "agents/kinds/agents/mutex.hpp"
#include "agents/kinds/agents/mutex_promises.hpp"
#include "agents/kinds/agents/terminal.hpp"
#include "agents/kinds/examples/lease.hpp"
#include "agents/kinds/examples/orders.hpp"
#include "agents/kinds/examples/stock.hpp"
#include "agents/kinds/service_spec.hpp"
#include "agents/kinds/workloads.hpp"
#include "agents/kvs/key_value_store.hpp"
#include "agents/legacy_json/interface.hpp"
#include "replication/config/topology.hpp"
#include "replication/config/wiring_report.hpp"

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

/// What a simulated person types.
config::AttributeRule script() {
  return {.name = "script", .kind = AttributeKind::Texts, .required = false};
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
  if (!attributes.has(kServiceAgentAttribute)) return compat::make_store(attributes);
  agents::KeyValueStore::Service service;
  if (attributes.has("capacity"))
    service.capacity = static_cast<std::size_t>(attributes.number("capacity"));
  return compat::make_service_store(service.capacity);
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
          .randomize = compat::randomize_store,
          .rare_states = {"duplicate write suppressed", "store checkpointed"},
          .traits = agents::store_traits(),
          .calls = store_calls};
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
      compat::store_client_kind(),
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
             static_cast<std::uint16_t>(attributes.number("myid")),
             static_cast<std::size_t>(attributes.number("others")));
       },
       .talks_to_person = true,
       .promises =
           [](const config::Configuration&) { return std::make_unique<agents::MutexPromises>(); },
       .workload = mutex_workload},
  };
  for (AgentKind& each : compat::paxos_kinds()) kinds.push_back(std::move(each));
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
