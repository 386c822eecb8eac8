#pragma once

// The agent that hosts one shard of an application. Its state is its group's table (records.hpp).
// It serves the calls of clients (call.hpp), and the requests of relays and operators
// (requests.hpp). Its steps have no effect outside the table, except for their reply.

#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "agents/entities/host/handler_runs.hpp"
#include "agents/entities/host/prefetcher.hpp"
#include "agents/entities/limits.hpp"
#include "agents/entities/traceback_counts.hpp"
#include "core/table/keyed.hpp"
#include "ovid/agent/agent.hpp"

namespace ovid::entities {

/// The progress of the search for parked events that can run (parked_search.hpp).
struct ParkedSearch {
  std::optional<std::string> from{};  ///< It continues at this prefix; nullopt once it is complete.
  std::uint64_t arrival = 0;          ///< It has tried the earlier events with that prefix.
  std::bitset<kPartitions> partitions{};  ///< those that were served when it began
  /// At this elapsed time it begins again, for the events that have met an obstacle.
  std::optional<base::Duration> repeats_at{};
};

/// What a host keeps in memory, besides the table. Only the first four members are the same on a
/// new leader. The others are not replicated, so no guarantee may depend on their values surviving.
/// A step that is postponed or discarded is not rolled back here, so `wakes_at`, `stamps_at` and
/// `search` change only when a step commits.
struct HostState {
  std::shared_ptr<Application> application;
  std::uint32_t version;
  std::uint64_t code;  ///< see cluster::code_id()
  Limits limits;
  std::uint64_t incarnation = 0;  ///< makes the ids of tasks unique, also across restores
  /// The elapsed time for which kWakeTimer is set; nullopt if that is unknown.
  std::optional<base::Duration> wakes_at{};
  std::optional<base::Duration> stamps_at{};  ///< This says the same of kStampTimer.
  std::optional<base::Duration> frozen_until{};
  base::Duration last_timer_retry{};  ///< the latest deadline of a timer that a limit has delayed
  ParkedSearch search{};
  /// The margin may have been used up until this elapsed time. If that is unknown,
  /// the timer's next step takes its own time.
  std::optional<base::Duration> obstructed_at{};
  base::Duration warns_of_capacity_at{};  ///< No earlier step logs that the shard is full.
  std::uint64_t wakes = 0;                ///< counts the steps of the timer
  std::set<std::string> large_types{};    ///< The log has warned of a large state of each.
  TracebackCounts tracebacks{};
};

class Host final : public agent::Agent, public table::Keyed {
 public:
  Host(std::shared_ptr<Application> application, std::uint32_t version, std::uint32_t code_hash,
       const config::Attributes& attributes);

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;
  void imported(std::string_view page, base::Duration shift, agent::Effects& effects) override;
  bool is_waiting() const override { return runs_.is_waiting(); }
  bool awaits_round() const override { return awaits_round_; }
  bool is_unavailable() const override { return runs_.is_unavailable(); }

  const std::shared_ptr<Application>& application() const { return state_.application; }
  /// Call it before the first step. Otherwise the host runs the handlers on its own thread.
  void use(std::shared_ptr<HandlerRunner> runner) { runs_.use(std::move(runner)); }

 private:
  HostState state_;
  HandlerRuns runs_;
  Prefetcher prefetcher_;
  bool awaits_round_ = false;
};

}  // namespace ovid::entities
