#pragma once

// Starts the handlers of the next requests in a batch, or of the next due timers, together with
// the current one, so that a worker gets them in one write. This affects only speed: HandlerRuns
// decides whether a step may use such a run.

#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "agents/entities/records.hpp"

namespace ovid::entities {

class ShardStep;

class Prefetcher {
 public:
  /// Call it at the beginning of each step that serves a request.
  void before(ShardStep& step, std::string_view request);

 private:
  // Both count requests from the end of their batch.
  std::size_t upcoming_ = 0;  // after the previous step
  std::size_t unseen_ = 0;    // whose handlers have not been started
};

/// For each partition with timers, this has the time until its first one is due.
using EarliestTimers = std::set<std::pair<base::Duration, Partition>>;

/// Starts the handlers of the next due timers. Returns how many timers that covers, at least one.
std::size_t start_due_timers(ShardStep& step, const EarliestTimers& earliest);

}  // namespace ovid::entities
