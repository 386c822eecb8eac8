#pragma once
// What clients of key-value stores asked and were told, from their notes (agents/store_notes.hpp):
// in a simulation, or in recordings.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "analysis/history/recorder.hpp"
#include "ovid/agent/promises.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// Of all clients of a run. Notes of a client come in their order.
class StoreHistory {
 public:
  /// `client` is any number of its own. If there are several stores, `store` tells them apart: it
  /// becomes a part of the keys. `at`: nanoseconds since any moment, or numbers that grow.
  void add(std::int64_t client, std::string_view store, std::string_view note, std::int64_t at);
  /// A client was started again. What it had asked has an unknown outcome.
  void restarted(std::int64_t client) { asked_.erase(client); }

  /// Why the history is not linearizable; nullopt if it is.
  std::optional<std::string> violation() const { return recorder_.violation(); }
  const history::History& all() const { return recorder_.history(); }

 private:
  history::Recorder recorder_;
  std::map<std::int64_t, std::size_t> asked_;  // by client: the operation that has no answer yet
};

/// The store of each client. All its servers count as one store, named by the first of them.
std::map<config::PhysicalId, config::PhysicalId> stores_of(const config::Configuration& grid);

/// What clients of key-value stores are told is linearizable.
class StorePromises final : public agent::Promises {
 public:
  explicit StorePromises(const config::Configuration& grid);

  void turn_of(std::uint16_t agent) override { agent_ = {agent}; }
  void event(const agent::Event& event) override;
  void effect(const agent::Effect& effect) override;
  void stepped() override {}
  void finish() override;
  std::string invariant_names() const override { return "linearizability"; }
  bool covers_agent(std::uint16_t agent) const override { return servers_.contains(agent); }

 private:
  const std::map<config::PhysicalId, config::PhysicalId> stores_;
  std::set<std::uint16_t> servers_;
  config::PhysicalId agent_;  // whose step it is
  StoreHistory history_;
  std::int64_t moment_ = 0;
};

}  // namespace ovid::app
