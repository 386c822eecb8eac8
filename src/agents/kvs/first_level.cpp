#include "agents/kvs/first_level.hpp"

#include <array>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/command.hpp"

namespace ovid::agents::first_level {

std::optional<std::string> unknown_command(const resp::Arguments& args) {
  if (resp::is_one_of(args[0],
                      "get set setnx getdel del unlink exists incr decr incrby decrby append "
                      "strlen mget mset scan keys dbsize flushall flushdb ping echo"))
    return std::nullopt;
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kUnsupported{{
      {"expire pexpire expireat pexpireat ttl pttl persist setex psetex getex",
       "keys do not expire"},
      {"lpush rpush lpop rpop lrange hset hmset hget hgetall sadd spop smembers zadd zrange xadd",
       "strings are the only data type"},
      {"eval evalsha script function fcall", "there is no scripting"},
      {"subscribe psubscribe publish", "there is no Pub/Sub"},
      {"watch unwatch", "use SET with IFEQ for compare-and-set"},
  }};
  for (const auto& [names, reason] : kUnsupported)
    if (resp::is_one_of(args[0], names))
      return resp::error(fmt::format("ERR command '{}' is not supported: {}", args[0], reason));
  return redis::unknown_command_error(args);
}

}  // namespace ovid::agents::first_level
