#pragma once

// The Redis commands of the store (docs/reference/redis.md). A message is one command as a RESP
// array, or a transaction from MULTI to EXEC. Replies are in RESP2. Any bytes are accepted as a
// message.

#include <string>
#include <string_view>
#include <vector>

#include "kvs/resp.hpp"
#include "kvs/transaction.hpp"

namespace ovid::agents {

struct CheckedCommand {
  std::string error{};  ///< for an unknown command, a wrong arity or an unsupported option
  bool writes = false;
};
/// For a gateway, so that a transaction with such a command is refused as a whole.
CheckedCommand check_redis_command(const resp::Arguments& arguments);

agent::Scope redis_scope(std::string_view message);
std::string execute_redis(std::string_view message, Transaction transaction);
/// Combines the shards' replies to DBSIZE, KEYS or FLUSHALL.
std::string merge_redis(const std::vector<std::string>& replies);

}  // namespace ovid::agents
