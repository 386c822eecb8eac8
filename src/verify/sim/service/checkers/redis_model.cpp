#include "verify/sim/service/checkers/redis_model.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <limits>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kNilReply = "$-1\r\n";
constexpr const char* kNilArrayReply = "*-1\r\n";
constexpr const char* kOkReply = "+OK\r\n";

std::string integer_reply(auto number) {
  return fmt::format(":{}\r\n", number);
}

std::string bulk_reply(const std::optional<std::string>& text) {
  return text ? fmt::format("${}\r\n{}\r\n", text->size(), *text) : kNilReply;
}

std::string array_reply(const std::vector<std::string>& elements) {
  std::string reply = fmt::format("*{}\r\n", elements.size());
  for (const std::string& each : elements) reply += bulk_reply(each);
  return reply;
}

std::int64_t milliseconds_of(base::Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

}  // namespace

/// One command. Each function returns nullopt for the commands of other families.
class RedisModel::Execution {
 public:
  using Reply = std::optional<std::string>;

  /// `observed` begins with the reply that the command has got, if it is known.
  Execution(RedisModel& model, const RedisOperation& operation, const RedisCommand& command,
            std::string_view observed, base::Duration tolerance)
      : values_(model.values_),
        operation_(operation),
        command_(command),
        name_(command[0]),
        value_(values_[command[name_ == "EVAL" ? 3 : 1]]),
        observed_(observed),
        tolerance_ms_(milliseconds_of(tolerance)) {}

  std::string run() {
    Reply reply;
    for (const auto family : {&Execution::strings, &Execution::keys, &Execution::lists,
                              &Execution::hashes_and_sets, &Execution::sorted_sets})
      if (!reply) reply = (this->*family)();
    base::check(reply.has_value(), "the model has the command");
    std::erase_if(values_, [](const auto& each) { return !exists(each.second); });
    return reply.value_or("");
  }

 private:
  static bool exists(const Value& value) {
    return value.text || !value.list.empty() || !value.members.empty();
  }
  static std::string append(Value& value, const std::string& suffix) {
    value.text = value.text.value_or("") + suffix;
    return integer_reply(value.text->size());
  }
  Deadline after(const std::string& milliseconds) const {
    if (operation_.is_restore) return {0, std::numeric_limits<std::int64_t>::max()};
    const std::int64_t ttl = std::stoll(milliseconds);
    return {milliseconds_of(operation_.sent_at) + ttl - tolerance_ms_, ttl + tolerance_ms_};
  }

  std::string set() {
    const auto has = [&](const char* option) {
      return std::find(command_.begin() + 3, command_.end(), option) != command_.end();
    };
    const bool applies = !has(value_.text ? "NX" : "XX");
    const std::string old = bulk_reply(value_.text);
    if (applies) value_ = {command_[2]};
    if (applies && has("PX")) value_.deadline = after(command_.back());
    if (applies && has("PXAT"))
      value_.deadline = Deadline{std::stoll(command_.back()) - tolerance_ms_,
                                 std::numeric_limits<std::int64_t>::max()};
    return has("GET") ? old : applies ? kOkReply : kNilReply;
  }

  Reply strings() {
    if (name_ == "GET") return bulk_reply(value_.text);
    if (name_ == "SET") return set();
    if (name_ == "APPEND") return append(value_, command_[2]);
    if (name_ == "STRLEN") return integer_reply(value_.text.value_or("").size());
    if (name_ == "GETDEL") return bulk_reply(std::exchange(value_, {}).text);
    if (name_ == "SETNX") {
      if (value_.text) return integer_reply(0);
      value_.text = command_[2];
      return integer_reply(1);
    }
    if (name_ == "INCR") {
      const auto old = base::numbers::whole<std::size_t>(value_.text.value_or("0"));
      if (!old) return "-ERR value is not an integer or out of range\r\n";
      value_.text = std::to_string(*old + 1);
      return integer_reply(*old + 1);
    }
    if (name_ == "EVAL") {
      const auto moved = std::exchange(value_, {}).text;
      return moved ? append(values_[command_[4]] = {moved}, command_[5]) : integer_reply(0);
    }
    if (name_ == "MSET") {
      for (std::size_t i = 1; i < command_.size(); i += 2) values_[command_[i]] = {command_[i + 1]};
      return kOkReply;
    }
    if (name_ != "MGET") return std::nullopt;
    std::string array = fmt::format("*{}\r\n", command_.size() - 1);
    for (std::size_t i = 1; i < command_.size(); ++i)
      array += bulk_reply(values_[command_[i]].text);
    return array;
  }

  std::string time_to_live() const {
    if (!value_.deadline) return integer_reply(exists(value_) ? -1 : -2);
    const std::int64_t least =
        value_.deadline->earliest_ms - milliseconds_of(operation_.answered_at);
    const std::string_view line = observed_.substr(0, observed_.find('\r'));
    const auto seen = base::numbers::whole<std::int64_t>(line.substr(line.empty() ? 0 : 1));
    return integer_reply(std::min(std::max({seen.value_or(0), least, std::int64_t{0}}),
                                  value_.deadline->ttl_ms_max));
  }

  Reply keys() {
    if (name_ == "WATCH") return kOkReply;
    if (name_ == "PTTL") return time_to_live();
    if (name_ == "PERSIST") return integer_reply(std::exchange(value_.deadline, {}) ? 1 : 0);
    if (name_ == "PEXPIRE") {
      value_.deadline = after(command_[2]);
      return integer_reply(exists(value_) ? 1 : 0);
    }
    if (name_ != "DEL" && name_ != "EXISTS") return std::nullopt;
    std::size_t found = 0;
    for (std::size_t i = 1; i < command_.size(); ++i) {
      if (exists(values_[command_[i]])) ++found;
      if (name_ == "DEL") values_[command_[i]] = {};
    }
    return integer_reply(found);
  }

  Reply lists() {
    std::vector<std::string>& list = value_.list;
    if (name_ == "LRANGE") return array_reply(list);
    if (name_ == "RPUSH") {
      list.insert(list.end(), command_.begin() + 2, command_.end());
      return integer_reply(list.size());
    }
    if (name_ != "LPOP" && name_ != "LMOVE") return std::nullopt;
    if (list.empty()) return kNilReply;
    const std::string first = list.front();
    list.erase(list.begin());
    if (name_ == "LMOVE") values_[command_[2]].list.push_back(first);
    return bulk_reply(first);
  }

  Reply hashes_and_sets() {
    std::map<std::string, std::string>& members = value_.members;
    if (name_ == "HSET" || name_ == "SADD")
      return integer_reply(members.insert_or_assign(command_[2], command_.back()).second ? 1 : 0);
    if (name_ == "HDEL" || name_ == "SREM" || name_ == "ZREM")
      return integer_reply(members.erase(command_[2]));
    if (name_ == "SMOVE") {
      auto member = members.extract(command_[3]);
      if (!member) return integer_reply(0);
      values_[command_[2]].members.insert(std::move(member));
      return integer_reply(1);
    }
    if (name_ != "HMGET" && name_ != "SMISMEMBER") return std::nullopt;
    std::string array = fmt::format("*{}\r\n", command_.size() - 2);
    for (std::size_t i = 2; i < command_.size(); ++i) {
      if (name_ == "SMISMEMBER")
        array += integer_reply(members.count(command_[i]));
      else
        array += members.contains(command_[i]) ? bulk_reply(members[command_[i]]) : kNilReply;
    }
    return array;
  }

  Reply sorted_sets() {
    if (name_ == "ZINCRBY") {
      std::string& score = value_.members.try_emplace(command_[3], "0").first->second;
      return bulk_reply(score = std::to_string(std::stoi(score) + std::stoi(command_[2])));
    }
    if (name_ != "ZRANGE" && name_ != "ZPOPMIN") return std::nullopt;
    std::vector<std::pair<int, std::string>> ranked;
    for (const auto& [member, score] : value_.members)
      ranked.emplace_back(std::stoi(score), member);
    std::ranges::sort(ranked);
    if (name_ == "ZPOPMIN" && !ranked.empty()) {
      ranked.resize(1);
      value_.members.erase(ranked[0].second);
    }
    std::vector<std::string> elements;
    for (const auto& [score, member] : ranked)
      elements.insert(elements.end(), {member, std::to_string(score)});
    return array_reply(elements);
  }

  std::map<std::string, Value>& values_;
  const RedisOperation& operation_;
  const RedisCommand& command_;
  const std::string& name_;
  Value& value_;  // of the first key
  const std::string_view observed_;
  const std::int64_t tolerance_ms_;
};

std::string RedisModel::execute(const RedisOperation& operation, base::Duration tolerance) {
  if (operation.is_restore) {
    *this = {};
    for (const RedisCommand& command : operation.commands)
      Execution(*this, operation, command, {}, tolerance).run();
    return kOkReply;
  }
  if (operation.watch != 0 && !operation.is_transaction)
    watches_[operation.watch] = operation.commands[0][1];
  else if (operation.watch != 0 && watches_.erase(operation.watch) == 0)
    return kNilArrayReply;
  auto before = watches_.empty() ? decltype(values_)() : values_;
  const std::string_view observed = operation.reply ? std::string_view(*operation.reply) : "";
  std::string reply =
      operation.is_transaction ? fmt::format("*{}\r\n", operation.commands.size()) : "";
  for (const RedisCommand& command : operation.commands)
    reply += Execution(*this, operation, command,
                       observed.substr(std::min(reply.size(), observed.size())), tolerance)
                 .run();
  std::erase_if(watches_, [&](const auto& watch) {
    const auto now = values_.find(watch.second);
    return before[watch.second] != (now == values_.end() ? Value() : now->second);
  });
  return reply;
}

std::vector<std::string> RedisModel::expirable(const RedisOperation& operation) const {
  std::vector<std::string> keys;
  for (const auto& each : values_) {
    const auto names_it = [&](const RedisCommand& command) {
      return std::ranges::count(command, each.first) > 0;
    };
    const std::optional<Deadline>& deadline = each.second.deadline;
    if (deadline && deadline->earliest_ms <= milliseconds_of(operation.answered_at) &&
        std::ranges::any_of(operation.commands, names_it))
      keys.push_back(each.first);
  }
  return keys;
}

void RedisModel::expire(const std::string& key) {
  values_.erase(key);
  std::erase_if(watches_, [&](const auto& watch) { return watch.second == key; });
}

std::string RedisModel::text() const {
  std::vector<std::string> entries;
  for (const auto& [key, value] : values_) {
    std::vector<std::string> parts = value.list;
    if (value.text) parts.push_back(*value.text);
    for (const auto& [member, held] : value.members) parts.push_back(member + ":" + held);
    entries.push_back(key + "=" + base::truncated(fmt::format("{}", fmt::join(parts, ",")), 60));
    if (value.deadline)
      entries.back() += fmt::format(" (until {} ms)", value.deadline->earliest_ms);
  }
  return fmt::format("{}", fmt::join(entries, " "));
}

}  // namespace ovid::service_sim
