#pragma once

// Decides whether a history of Redis commands and transactions on a few keys is linearizable with
// respect to a sequential model, by the search of Wing and Gong ("Testing and Verifying Concurrent
// Objects", 1993) with a cache of visited states. A transaction is one operation, so this also
// checks atomicity and isolation. The model shares no code with the store.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "analysis/history/checker.hpp"

namespace ovid::harness {

/// The name in capitals, then the arguments. The model has GET, SET (with NX, XX and GET), SETNX,
/// GETDEL, DEL, EXISTS, APPEND, STRLEN, INCR, MGET and MSET.
using RedisCommand = std::vector<std::string>;

/// A command or transaction that has taken effect, or may have.
struct RedisOperation {
  std::vector<RedisCommand> commands;
  bool is_transaction = false;  ///< otherwise there is one command
  /// Operations of one connection take effect in the order of their invocations, unless the outcome
  /// of the earlier one is unknown.
  std::uint64_t connection = 0;
  std::int64_t invoked = 0;
  std::int64_t returned = 0;
  std::optional<std::string> reply{};  ///< in RESP2; nullopt: the outcome is unknown
};

inline constexpr std::size_t kRedisOperationsMax = 64;

struct RedisVerdict {
  history::Verdict verdict = history::Verdict::Linearizable;
  /// If it is not linearizable: where the longest valid order ends, and what cannot follow it.
  std::string explanation{};
};

/// All keys are absent at first. Precondition: at most kRedisOperationsMax operations.
RedisVerdict check_redis_history(const std::vector<RedisOperation>& operations);

/// On one line, for messages.
std::string text_of(const RedisOperation& operation);

}  // namespace ovid::harness
