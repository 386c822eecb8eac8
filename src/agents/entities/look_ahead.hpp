#pragma once

// Starts the handlers of the next requests in a batch together with the current one, so that a
// worker gets them in one write. This affects only speed: HandlerRuns decides whether a step may
// use such a run.

#include <cstddef>
#include <string_view>

namespace ovid::entities {

class ShardStep;

class LookAhead {
 public:
  /// Call it at the beginning of each step that serves a request.
  void before(ShardStep& step, std::string_view request);

 private:
  // Both count requests from the end of their batch.
  std::size_t upcoming_ = 0;  // after the previous step
  std::size_t unseen_ = 0;    // whose handlers have not been started
};

}  // namespace ovid::entities
