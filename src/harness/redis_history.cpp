#include "harness/redis_history.hpp"

#include <algorithm>
#include <bit>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::harness {
namespace {

class RedisModel {
 public:
  /// Returns the reply.
  std::string execute(const RedisOperation& operation) {
    std::string reply =
        operation.is_transaction ? fmt::format("*{}\r\n", operation.commands.size()) : "";
    for (const RedisCommand& command : operation.commands) reply += execute(command);
    return reply;
  }

  std::map<std::string, std::string> values;

 private:
  static std::string integer(std::size_t number) { return fmt::format(":{}\r\n", number); }

  std::string get(const std::string& key) const {
    const auto found = values.find(key);
    if (found == values.end()) return "$-1\r\n";
    return fmt::format("${}\r\n{}\r\n", found->second.size(), found->second);
  }

  std::string set(const RedisCommand& command) {
    const auto has = [&](const char* option) {
      return std::find(command.begin() + 3, command.end(), option) != command.end();
    };
    const bool applies = !has(values.contains(command[1]) ? "NX" : "XX");
    const std::string old = get(command[1]);
    if (applies) values[command[1]] = command[2];
    return has("GET") ? old : applies ? "+OK\r\n" : "$-1\r\n";
  }

  std::string increment(const std::string& key) {
    const auto old = base::numbers::whole<std::size_t>(values.try_emplace(key, "0").first->second);
    if (!old) return "-ERR value is not an integer or out of range\r\n";
    values[key] = std::to_string(*old + 1);
    return integer(*old + 1);
  }

  std::string execute(const RedisCommand& command) {
    const std::string& name = command[0];
    const std::string& key = command[1];
    if (name == "GET") return get(key);
    if (name == "SET") return set(command);
    if (name == "SETNX") return integer(values.emplace(key, command[2]).second ? 1 : 0);
    if (name == "APPEND") return integer(values[key].append(command[2]).size());
    if (name == "STRLEN") return integer(values.contains(key) ? values[key].size() : 0);
    if (name == "INCR") return increment(key);
    if (name == "GETDEL") {
      const std::string old = get(key);
      values.erase(key);
      return old;
    }
    if (name == "MSET") {
      for (std::size_t i = 1; i < command.size(); i += 2) values[command[i]] = command[i + 1];
      return "+OK\r\n";
    }
    base::check(name == "MGET" || name == "DEL" || name == "EXISTS", "the model has the command");
    std::string array = fmt::format("*{}\r\n", command.size() - 1);
    std::size_t found = 0;
    for (std::size_t i = 1; i < command.size(); ++i) {
      array += get(command[i]);
      found += name == "DEL" ? values.erase(command[i]) : values.count(command[i]);
    }
    return name == "MGET" ? array : integer(found);
  }
};

std::string on_one_line(std::string_view reply) {
  std::string text;
  for (const char each : reply.substr(0, reply.size() - 2))
    if (each != '\r') text += each == '\n' ? ' ' : each;
  return base::truncated(text, 200);
}

/// Sets of operations are bit masks.
class RedisSearch {
 public:
  explicit RedisSearch(const std::vector<RedisOperation>& operations)
      : operations_(operations), predecessors_(operations.size()) {
    for (std::size_t i = 0; i < operations.size(); ++i) {
      const RedisOperation& earlier = operations[i];
      if (!earlier.reply) continue;
      required_ |= bit(i);
      for (std::size_t j = 0; j < operations.size(); ++j)
        if ((earlier.connection == operations[j].connection ? earlier.invoked : earlier.returned) <
            operations[j].invoked)
          predecessors_[j] |= bit(i);
    }
  }

  RedisVerdict run() {
    if (extend(0, {})) return {};
    if (visited_.size() >= kStatesMax) return {history::Verdict::Undecided};
    std::vector<std::string> state;
    for (const auto& [key, value] : longest_model_.values)
      state.push_back(key + "=" + base::truncated(value, 60));
    std::string text =
        fmt::format("the longest valid order has {} of {} operations and ends with [{}]",
                    std::popcount(longest_), operations_.size(), fmt::join(state, " "));
    for (std::size_t i = 0; i < operations_.size(); ++i)
      if (operations_[i].reply && is_ready(i, longest_))
        text += fmt::format("; {} (there: {})", text_of(operations_[i]),
                            on_one_line(RedisModel(longest_model_).execute(operations_[i])));
    return {history::Verdict::NotLinearizable, text};
  }

 private:
  static constexpr std::size_t kStatesMax = 100'000;

  static std::uint64_t bit(std::size_t index) { return std::uint64_t{1} << index; }
  bool is_ready(std::size_t index, std::uint64_t done) const {
    return (done & bit(index)) == 0 && (predecessors_[index] & ~done) == 0;
  }

  /// Whether the order that has led to `model` can be completed.
  bool extend(std::uint64_t done, const RedisModel& model) {
    if ((required_ & ~done) == 0) return true;
    if (visited_.size() >= kStatesMax || !visited_.emplace(done, model.values).second) return false;
    if (std::popcount(done & required_) > std::popcount(longest_ & required_)) {
      longest_ = done;
      longest_model_ = model;
    }
    for (const bool known : {true, false})  // unknown outcomes only where they are needed
      for (std::size_t i = 0; i < operations_.size(); ++i) {
        const RedisOperation& operation = operations_[i];
        if (operation.reply.has_value() != known || !is_ready(i, done)) continue;
        RedisModel next = model;
        const std::string reply = next.execute(operation);
        const bool fits = known ? reply == *operation.reply : next.values != model.values;
        if (fits && extend(done | bit(i), next)) return true;
      }
    return false;
  }

  const std::vector<RedisOperation>& operations_;
  std::vector<std::uint64_t> predecessors_;  // by operation: those that must take effect before it
  std::uint64_t required_ = 0;               // those with a reply
  std::set<std::pair<std::uint64_t, std::map<std::string, std::string>>> visited_;
  std::uint64_t longest_ = 0;
  RedisModel longest_model_;
};

}  // namespace

RedisVerdict check_redis_history(const std::vector<RedisOperation>& operations) {
  base::check(operations.size() <= kRedisOperationsMax, "a set of operations fits a bit mask");
  return RedisSearch(operations).run();
}

std::string text_of(const RedisOperation& operation) {
  std::vector<std::string> commands;
  for (const RedisCommand& each : operation.commands)
    commands.push_back(base::truncated(fmt::format("{}", fmt::join(each, " ")), 100));
  return fmt::format("client {}: {}{}{} -> {}", operation.connection,
                     operation.is_transaction ? "MULTI, " : "", fmt::join(commands, ", "),
                     operation.is_transaction ? ", EXEC" : "",
                     operation.reply ? on_one_line(*operation.reply) : "unknown");
}

}  // namespace ovid::harness
