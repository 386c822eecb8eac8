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

/// What a host keeps in memory, besides the table. Only the first four members are the same on a
/// new leader. The others are not replicated, so no guarantee may depend on their values surviving.
struct HostState {
  std::shared_ptr<Application> application;
  std::uint32_t version;
  std::uint64_t code;  ///< identifies the version and the hash of the code; never 0
  Limits limits;
  std::uint64_t incarnation = 0;  ///< makes the ids of tasks unique, also across restores
  /// The elapsed time for which the agent's only timer is set; nullopt if that is unknown.
  std::optional<base::Duration> wakes_at{};
  std::optional<base::Duration> frozen_until{};
  base::Duration last_timer_retry{};  ///< the latest deadline of a timer that a limit has delayed
  /// Where the search for parked events that can run continues; nullopt once it is complete.
  std::optional<std::string> retry_from{};
  std::bitset<kPartitions> retry_partitions{};  ///< those that were served when that search began
};

/// A handler that has outlasted its step. When the step is repeated, it uses the handler's outcome
/// if the event and the state are still these, and so is the time if the handler has read it.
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
  /// This limits the handlers of a write that is repeated; 0 means no limit. After one
  /// postponement, the step runs its handlers up to the late one. After a second, it runs only its
  /// first handler, because no earlier handler can then change that one's input and make it late
  /// again.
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
