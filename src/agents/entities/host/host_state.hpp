#pragma once

// What a host keeps in memory, besides its table.

#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/entities/limits.hpp"
#include "agents/entities/records.hpp"
#include "agents/entities/traceback_counts.hpp"

namespace ovid::entities {

/// The progress of the search for parked events that can run (retries.hpp).
struct ParkedSearch {
  std::optional<std::string> from{};  ///< The prefix at which it continues; nullopt at its end.
  std::uint64_t arrival = 0;          ///< The least arrival with that prefix that it has not tried.
  std::bitset<kPartitions> partitions{};  ///< The partitions that were served when it began.
  /// The elapsed time at which it begins again, for the events that have met an obstacle.
  std::optional<base::Duration> repeats_at{};
};

/// The work that the host has planned for its own timers. It changes only when a step commits.
struct Agenda {
  /// The elapsed time for which kWakeTimer is set; nullopt if that is unknown.
  std::optional<base::Duration> wakes_at{};
  std::optional<base::Duration> stamps_at{};  ///< The same for kStampTimer.
  ParkedSearch search{};
};

/// What keeps a line from being logged again.
struct LogLimits {
  base::Duration warns_of_capacity_at{};  ///< The earliest time for a warning of a full shard.
  std::set<std::string> large_types{};    ///< The types that have had a warning of a large state.
  TracebackCounts tracebacks{};
};

/// Only the first four members are the same on a new leader. The others are not replicated, so no
/// guarantee may depend on their values surviving.
struct HostState {
  std::shared_ptr<Application> application;
  std::uint32_t version;
  std::uint64_t code;  ///< The value of cluster::code_id().
  Limits limits;
  std::uint64_t incarnation = 0;  ///< What makes the ids of tasks unique, also across restores.
  Agenda agenda{};
  std::optional<base::Duration> frozen_until{};
  base::Duration last_timer_retry{};  ///< The latest deadline of a postponed timer.
  /// The elapsed time until which the margin may have been used up. If that is unknown, the timer's
  /// next step takes its own time.
  std::optional<base::Duration> obstructed_at{};
  std::uint64_t wakes = 0;  ///< The number of the timer's steps.
  LogLimits log_limits{};
};

}  // namespace ovid::entities
