#include "verify/sim/service/clients/redis_workload.hpp"

#include <chrono>
#include <utility>

#include <fmt/format.h>

namespace ovid::service_sim {
namespace {

using RedisCommands = std::vector<RedisCommand>;

RedisCommand read_whole(RedisKeys::Type type, const std::string& key) {
  switch (type) {
    case RedisKeys::Type::String:
      break;
    case RedisKeys::Type::List:
      return {"LRANGE", key, "0", "-1"};
    case RedisKeys::Type::Hash:
      return {"HMGET", key, "x", "y", "z"};
    case RedisKeys::Type::Set:
      return {"SMISMEMBER", key, "x", "y", "z"};
    case RedisKeys::Type::SortedSet:
      return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  }
  return {"GET", key};
}

struct RedisArguments {
  std::string key;
  std::string other;
  std::string value;
  std::string member;
};

RedisCommands commands_for(const RedisKeys& keys, const RedisArguments& arguments) {
  const auto& [key, other, value, member] = arguments;
  switch (keys.type) {
    case RedisKeys::Type::String:
      break;
    case RedisKeys::Type::List:
      return {{"RPUSH", key, value},
              {"RPUSH", key, value, value + "+"},
              {"LPOP", key},
              {"LMOVE", key, other, "LEFT", "RIGHT"}};
    case RedisKeys::Type::Hash:
      return {{"HSET", key, member, value}, {"HSET", other, member, value}, {"HDEL", key, member}};
    case RedisKeys::Type::Set:
      return {{"SADD", key, member},
              {"SADD", other, member},
              {"SREM", key, member},
              {"SMOVE", key, other, member}};
    case RedisKeys::Type::SortedSet:
      return {{"ZINCRBY", key, "1", member},
              {"ZINCRBY", key, "3", member},
              {"ZREM", key, member},
              {"ZPOPMIN", key}};
  }
  return {{"MGET", keys.key(0), keys.key(1), keys.key(2)},
          {"MGET", key, other},
          {"STRLEN", key},
          {"SET", key, value},
          {"SET", key, value, "NX"},
          {"SET", key, value, "XX", "GET"},
          {"SETNX", key, value},
          {"MSET", key, value, other, value},
          {"APPEND", key, value},
          {"INCR", key},
          {"EVAL", kRedisScript, "2", key, other, "+"},
          {"GETDEL", key}};
}

}  // namespace

RedisKeys RedisKeys::draw(std::size_t tag, const app::RandomBelow& random) {
  return {tag, random(2) == 0 ? Type::String : static_cast<Type>(1 + random(4)), random(2) == 0};
}

std::string RedisKeys::key(std::uint64_t index) const {
  return fmt::format("r:{{{}}}{}", tag, "abc"[index]);
}

RedisCommand RedisKeys::draw_command(const app::WorkloadContext& context,
                                     std::optional<base::Duration> now, bool with_scripts) const {
  const app::RandomBelow& random = context.random;
  const std::uint64_t first = random(3);
  const RedisArguments with{key(first), key((first + 1) % 3),
                            "v" + context.unique() + std::string(random(50) == 0 ? 2000 : 0, 'x'),
                            std::string(1, "xyz"[random(3)])};
  RedisCommands all = commands_for(*this, with);
  if (!with_scripts) std::erase_if(all, [](const RedisCommand& each) { return each[0] == "EVAL"; });
  all.insert(all.end(), 2, read_whole(type, with.key));
  all.push_back({random(2) == 0 ? "EXISTS" : "DEL", with.key, with.other});
  if (has_deadlines && random(2) == 0) {
    const std::chrono::milliseconds ttl(std::int64_t{50} << random(12));
    const std::string relative = std::to_string(ttl.count());
    all = {{"PEXPIRE", with.key, relative}, {"PTTL", with.key}, read_whole(type, with.key)};
    if (random(4) == 0) all.push_back({"PERSIST", with.key});
    if (type == Type::String) all.push_back({"SET", with.key, with.value, "NX", "PX", relative});
    if (type == Type::String && now)
      all.push_back({"SET", with.key, with.value, "PXAT",
                     std::to_string((*now + ttl) / std::chrono::milliseconds(1))});
  }
  return std::move(all[random(all.size())]);
}

RedisCommand RedisKeys::read(std::uint64_t index) const {
  return read_whole(type, key(index));
}

RedisCommands RedisKeys::read_all() const {
  RedisCommands reads;
  for (std::uint64_t index = 0; index < 3; ++index) {
    reads.push_back(read(index));
    if (has_deadlines) reads.push_back({"PTTL", key(index)});
  }
  return reads;
}

RedisCommands RedisKeys::rebuild_from(StoreCopy& store) const {
  RedisCommands writes;
  for (const std::string& name : {key(0), key(1), key(2)}) {
    const auto each = [&](const char* command) { return store.strings({command, name}); };
    const auto range = [&](const char* command, auto... options) {
      return store.strings({command, name, "0", "-1", options...});
    };
    if (type == Type::String)
      for (const std::string& value : each("MGET")) writes.push_back({"SET", name, value});
    if (type == Type::List)
      for (const std::string& value : range("LRANGE")) writes.push_back({"RPUSH", name, value});
    if (type == Type::Set)
      for (const std::string& member : each("SMEMBERS")) writes.push_back({"SADD", name, member});
    const std::vector<std::string> pairs = type == Type::Hash        ? each("HGETALL")
                                           : type == Type::SortedSet ? range("ZRANGE", "WITHSCORES")
                                                                     : std::vector<std::string>();
    for (std::size_t i = 0; i + 1 < pairs.size(); i += 2)
      writes.push_back(type == Type::Hash ? RedisCommand{"HSET", name, pairs[i], pairs[i + 1]}
                                          : RedisCommand{"ZINCRBY", name, pairs[i + 1], pairs[i]});
    if (!store.reply({"PTTL", name}).starts_with(":-")) writes.push_back({"PEXPIRE", name, "0"});
  }
  return writes;
}

}  // namespace ovid::service_sim
