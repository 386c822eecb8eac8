#include "compat/json/kvs/store_history.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "analysis/history/checker.hpp"
#include "compat/json/kvs/store_notes.hpp"
#include "config/topology.hpp"
#include "core/base/words.hpp"
#include "kvs/store_request.hpp"

namespace ovid::app {
namespace {

using history::Kind;
using history::Operation;

/// A run's history is small; more than this would slow a campaign down.
constexpr std::size_t kSearchBytesMax = std::size_t{256} << 20;
constexpr int kSearchLooksMax = 200;  // one every few milliseconds

/// nullopt for requests that are not checked. `list` concerns all keys at once.
std::optional<Operation> operation_of(std::string_view text) {
  const agents::StoreRequest request = agents::read_store_request(text);
  switch (request.verb) {
    case agents::Verb::Put:
      return Operation{.kind = Kind::Put, .key = request.key, .value = request.value};
    case agents::Verb::Cas:
      return Operation{
          .kind = Kind::Cas, .key = request.key, .value = request.value, .old = request.old};
    case agents::Verb::Get:
      return Operation{.kind = Kind::Get, .key = request.key};
    case agents::Verb::Delete:
      return Operation{.kind = Kind::Delete, .key = request.key};
    case agents::Verb::List:
    case agents::Verb::Begin:
    case agents::Verb::Invalid:
      break;
  }
  return std::nullopt;
}

void tell(Operation& operation, std::string_view answer, std::int64_t at) {
  const auto [kind, value] = base::first_word(answer);
  if (kind == "refused") {  // it had no effect, like a read without a result
    operation.kind = Kind::Get;
    operation.value = operation.old = std::nullopt;
    return;
  }
  operation.returned = at;
  if (operation.kind == Kind::Get && kind == "value") operation.value = std::string(value);
  if (operation.kind == Kind::Delete || operation.kind == Kind::Cas) operation.done = kind == "ok";
}

}  // namespace

void StoreHistory::add(std::int64_t client, std::string_view store, std::string_view note,
                       std::int64_t at) {
  const auto read = agents::read_store_note(note);
  if (!read) return;
  if (read->what == agents::StoreNote::What::Asks) {
    auto operation = operation_of(read->text);
    if (!operation) return;
    operation->client = client;
    if (!store.empty()) operation->key += fmt::format(" of {}", store);
    operation->invoked = at;
    asked_[client] = history_.operations.size();
    history_.operations.push_back(*std::move(operation));
  } else if (const auto asked = asked_.find(client); asked != asked_.end()) {
    tell(history_.operations[asked->second], read->text, at);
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

std::optional<std::string> StoreHistory::violation() const {
  int looks = 0;
  const history::Outcome outcome = history::check(history_, [&looks](std::size_t bytes) {
    return ++looks < kSearchLooksMax && bytes < kSearchBytesMax;
  });
  if (outcome.verdict == history::Verdict::Undecided)
    return "the linearizability check exceeded its search limit";
  if (outcome.verdict != history::Verdict::NotLinearizable) return std::nullopt;
  std::string text = "the client history is not linearizable:";
  for (const Operation& each : outcome.conflict.operations)
    text += fmt::format(" client {} {}..{}: {};", each.client, each.invoked,
                        each.returned ? std::to_string(*each.returned) : "?", text_of(each));
  text.pop_back();
  return text;
}

}  // namespace ovid::app
