#pragma once

// What the Redis commands of the simulator's workload do when they run one at a time. Shares no
// code with the store.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/base/time.hpp"

namespace ovid::service_sim {

/// The name in capitals, then the arguments. A key is only ever used with commands of one type.
using RedisCommand = std::vector<std::string>;

/// The one script of the model: moves a string to another key, and appends the argument.
inline constexpr const char* kRedisScript =
    "local v = redis.call('GETDEL', KEYS[1]) if not v then return 0 end "
    "redis.call('SET', KEYS[2], v) return redis.call('APPEND', KEYS[2], ARGV[1])";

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
  std::int64_t watch = 0;              ///< names a WATCH, in it and in its transaction; 0: none
  /// A restore: it ends all watches, and the deadlines that it sets may be any.
  bool is_restore = false;
  // By a correct wall clock:
  base::Duration sent_at{};
  base::Duration answered_at = base::Duration::max();
};

class RedisModel {
 public:
  /// Returns the reply. Where several are correct, it is that of the operation if possible.
  /// A deadline may end `tolerance` early.
  std::string execute(const RedisOperation& operation, base::Duration tolerance);
  /// The keys of the operation that may have expired before it. None has to, since time may be
  /// late.
  std::vector<std::string> expirable(const RedisOperation& operation) const;
  void expire(const std::string& key);
  std::string text() const;

  auto operator<=>(const RedisModel&) const = default;

 private:
  struct Deadline {
    std::int64_t earliest_ms = 0;  // by a correct wall clock
    std::int64_t ttl_ms_max = 0;

    auto operator<=>(const Deadline&) const = default;
  };
  struct Value {
    std::optional<std::string> text{};
    std::vector<std::string> list{};
    std::map<std::string, std::string> members{};  // of a hash, set or sorted set
    std::optional<Deadline> deadline{};

    auto operator<=>(const Value&) const = default;
  };
  class Execution;

  std::map<std::string, Value> values_;
  std::map<std::int64_t, std::string> watches_;  // those whose key is unchanged
};

}  // namespace ovid::service_sim
