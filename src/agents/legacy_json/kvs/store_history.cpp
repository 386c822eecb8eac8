#include "agents/legacy_json/kvs/store_history.hpp"

#include <optional>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/kvs/store_operation.hpp"
#include "agents/legacy_json/kvs/store_notes.hpp"
#include "core/base/words.hpp"
#include "replication/config/topology.hpp"

namespace ovid::app {

void StoreHistory::add(std::int64_t client, std::string_view store, std::string_view note,
                       std::int64_t at) {
  const auto read = agents::read_store_note(note);
  if (!read) return;
  if (read->what == agents::StoreNote::What::Asks) {
    auto operation = operation_of(agents::read_store_request(read->text));
    if (!operation) return;
    operation->client = client;
    if (!store.empty()) operation->key += fmt::format(" of {}", store);
    operation->invoked = at;
    asked_[client] = recorder_.invoke(*std::move(operation));
  } else if (const auto asked = asked_.find(client); asked != asked_.end()) {
    const auto [kind, value] = base::first_word(read->text);
    if (kind == "refused")
      recorder_.fail(asked->second);
    else
      recorder_.complete(asked->second, at, kind == "value" ? history::Value(value) : std::nullopt,
                         kind == "ok");
    asked_.erase(asked);
  }
}

std::map<config::PhysicalId, config::PhysicalId> stores_of(const config::Configuration& grid) {
  std::map<config::PhysicalId, config::PhysicalId> stores;
  for (const auto& [client, plan] : grid.agents)
    if (plan.protocol == config::kStoreClientProtocol)
      stores.emplace(client, servers_of(grid, client).front());
  return stores;
}

StorePromises::StorePromises(const config::Configuration& grid) : stores_(stores_of(grid)) {
  for (const auto& [client, store] : stores_)
    for (const config::PhysicalId server : servers_of(grid, client)) servers_.insert(server.value);
}

void StorePromises::event(const agent::Event& event) {
  if (std::holds_alternative<agent::Start>(event)) history_.restarted(agent_.value);
}

void StorePromises::effect(const agent::Effect& effect) {
  const auto* note = std::get_if<agent::Note>(&effect);
  const auto store = stores_.find(agent_);
  if (note && store != stores_.end())
    history_.add(agent_.value, std::to_string(store->second.value), note->text, ++moment_);
}

void StorePromises::finish() {
  if (auto what = history_.violation()) broken(*std::move(what));
}

}  // namespace ovid::app
