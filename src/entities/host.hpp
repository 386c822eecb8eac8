#pragma once

// The agent that hosts one shard of an application. Its state is its group's table (records.hpp).
// It serves the calls of clients (call.hpp), and the requests of relays and operators
// (requests.hpp). Its steps have no effect outside the table, except for their reply.

#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/table/keyed.hpp"
#include "entities/limits.hpp"
#include "ovid/agent/agent.hpp"

namespace ovid::entities {

/// What a host has besides the table. Any failover may lose the members that have initializers.
struct HostState {
  std::shared_ptr<Application> application;
  std::uint32_t version;
  std::uint64_t code;  ///< identifies the version and the hash of the code; never 0
  Limits limits;
  std::uint64_t incarnation = 0;  ///< makes the ids of tasks unique, also across restores
  /// The elapsed time for which the agent's only timer is set; nullopt if that is unknown.
  std::optional<base::Duration> wakes_at{};
  std::optional<base::Duration> frozen_until{};
  base::Duration postponed_until{};  ///< the deadline of the timer that was postponed last
  /// Where the search for parked events that can run continues; nullopt once it is complete.
  std::optional<std::string> retry_from{};
  std::bitset<kPartitions> retry_partitions{};  ///< those that were served when that search began
};

/// A handler that has outlasted its step, for the repetition of that step.
struct LateHandler {
  Event event;
  std::optional<StoredState> state;
  agent::StepTime time;
  std::shared_ptr<const LateOutcome> end;
};

/// Unlike the rest of a host's memory, this is not undone when a step is postponed.
struct Postponements {
  std::optional<LateHandler> of_write{};
  std::optional<LateHandler> of_read{};
  /// The repeated step ends with the late handler. If it is postponed again, it ends with its
  /// first, whose outcome then cannot depend on an earlier one. 0 means no limit.
  int handlers_max = 0;
};

class Host final : public agent::Agent, public table::Keyed {
 public:
  Host(std::shared_ptr<Application> application, std::uint32_t version, std::uint32_t code_hash,
       const config::Attributes& attributes);

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;
  void imported(std::string_view page, base::Duration shift, agent::Effects& effects) override;
  bool is_waiting() const override;
  bool is_unavailable() const override { return state_.application->is_unavailable(); }

 private:
  HostState state_;
  Postponements postponements_;
};

}  // namespace ovid::entities
