#pragma once

// Decides whether a history of Redis commands and transactions on a few keys is linearizable with
// respect to a sequential model, by the search of Wing and Gong ("Testing and Verifying Concurrent
// Objects", 1993) with a cache of visited states. A transaction is one operation, so this also
// checks atomicity and isolation. A key may expire before any operation that returns after
// its deadline, and then stays expired in the rest of the order.

#include <cstddef>
#include <string>
#include <vector>

#include "analysis/history/checker.hpp"
#include "verify/sim/service/checkers/redis_model.hpp"

namespace ovid::service_sim {

inline constexpr std::size_t kRedisOperationsMax = 64;

struct RedisVerdict {
  history::Verdict verdict = history::Verdict::Linearizable;
  /// If it is not linearizable: where the longest valid order ends, and what cannot follow it.
  std::string explanation{};
};

/// All keys are absent at first, and a deadline may end `tolerance` early.
/// Precondition: at most kRedisOperationsMax operations.
RedisVerdict check_redis_history(const std::vector<RedisOperation>& operations,
                                 base::Duration tolerance = {});

/// On one line, for messages.
std::string text_of(const RedisOperation& operation);

}  // namespace ovid::service_sim
