#pragma once

// Messages in the Redis protocol (docs/reference/redis.md). Any bytes are accepted as a message.
//
//   message  = [envelope] (command / MULTI *command EXEC)       ; each a RESP array of bulk strings
//   envelope = "#" database version *(database key token)       ; the default is database 0, RESP2
//   version  = ("2" / "3") ["f" / "r"]                          ; from level 3: an Attempt
//
// From level 3 on, a script in a transaction may be a script_reference to an earlier one.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kvs/resp.hpp"
#include "agents/kvs/transaction.hpp"

namespace ovid::agents {

/// The store replies to `WATCH key...` with an array of integers: one token for each key.
struct WatchedKey {
  Database database = 0;
  std::string key{};
  std::uint64_t token = 0;
};

/// What a connection contributes to a message.
struct Envelope {
  Database database = 0;
  bool resp3 = false;
  /// If one of them has changed, nothing is executed and the reply is a null array.
  std::vector<WatchedKey> watched{};
  Attempt attempt = Attempt::None;
};

/// For callers that do not know the level of the store, and so route every command by its keys.
inline constexpr agent::Level kLatestLevel = 0xffff;

/// What precedes the commands. Empty for the defaults.
std::string encode_envelope(const Envelope& envelope);
/// Removes the envelope from a message, if it has a well-formed one.
Envelope take_envelope(std::string_view& message, agent::Level level = kLatestLevel);
/// Stands for the script of the transaction's command at this position, from 0. It is not valid
/// Lua.
std::string script_reference(std::size_t position);

/// Of all shards together.
struct StoreStatistics {
  struct Counts {
    std::uint64_t keys = 0;
    std::uint64_t expires = 0;  ///< keys with a deadline
  };
  std::uint64_t used_bytes = 0;
  std::uint64_t capacity = 0;
  std::uint64_t expired_keys = 0;
  std::array<Counts, kDatabases> databases{};
};
inline constexpr std::string_view kStatisticsRequest = "*1\r\n$10\r\nstoreusage\r\n";
/// Parses the reply to kStatisticsRequest. nullopt for an error.
std::optional<StoreStatistics> parse_statistics(std::string_view reply);

agent::Scope redis_scope(std::string_view message, agent::Level level = kLatestLevel);
/// Finishes the transaction, and returns the reply.
std::string execute_redis(std::string_view message, Transaction& transaction);
/// Combines the shards' replies to a command on the whole keyspace.
std::string merge_redis(const std::vector<std::string>& replies);

}  // namespace ovid::agents
