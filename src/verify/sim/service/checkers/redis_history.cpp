#include "verify/sim/service/checkers/redis_history.hpp"

#include <algorithm>
#include <bit>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"

namespace ovid::service_sim {
namespace {

std::string on_one_line(std::string_view reply) {
  std::string text;
  for (const char each : reply.substr(0, reply.size() - 2))
    if (each != '\r') text += each == '\n' ? ' ' : each;
  return base::truncated(text, 200);
}

/// Sets of operations are bit masks.
class RedisSearch {
 public:
  RedisSearch(const std::vector<RedisOperation>& operations, base::Duration tolerance)
      : operations_(operations), tolerance_(tolerance), predecessors_(operations.size()) {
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
    std::string text =
        fmt::format("the longest valid order has {} of {} operations and ends with [{}]",
                    std::popcount(longest_), operations_.size(), longest_model_.text());
    for (std::size_t i = 0; i < operations_.size(); ++i)
      if (operations_[i].reply && is_ready(i, longest_))
        text += fmt::format(
            "; {} (there: {})", text_of(operations_[i]),
            on_one_line(RedisModel(longest_model_).execute(operations_[i], tolerance_)));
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
    if (visited_.size() >= kStatesMax || !visited_.emplace(done, model).second) return false;
    if (std::popcount(done & required_) > std::popcount(longest_ & required_)) {
      longest_ = done;
      longest_model_ = model;
    }
    for (const bool known : {true, false})  // unknown outcomes only where they are needed
      for (std::size_t i = 0; i < operations_.size(); ++i) {
        const RedisOperation& operation = operations_[i];
        if (operation.reply.has_value() != known || !is_ready(i, done)) continue;
        if (extend_with(i, done, model)) return true;
      }
    return false;
  }

  /// Tries the operation next, after each subset of its keys has expired.
  bool extend_with(std::size_t index, std::uint64_t done, const RedisModel& model) {
    const RedisOperation& operation = operations_[index];
    const std::vector<std::string> keys = model.expirable(operation);
    for (std::uint64_t subset = 0; subset < bit(keys.size()); ++subset) {
      RedisModel next = model;
      for (std::size_t i = 0; i < keys.size(); ++i)
        if ((subset & bit(i)) != 0) next.expire(keys[i]);
      const std::string reply = next.execute(operation, tolerance_);
      const bool fits = operation.reply ? reply == *operation.reply : next != model;
      if (fits && extend(done | bit(index), next)) return true;
    }
    return false;
  }

  const std::vector<RedisOperation>& operations_;
  const base::Duration tolerance_;
  std::vector<std::uint64_t> predecessors_;  // by operation: those that must take effect before it
  std::uint64_t required_ = 0;               // those with a reply
  std::set<std::pair<std::uint64_t, RedisModel>> visited_;
  std::uint64_t longest_ = 0;
  RedisModel longest_model_;
};

}  // namespace

RedisVerdict check_redis_history(const std::vector<RedisOperation>& operations,
                                 base::Duration tolerance) {
  base::check(operations.size() <= kRedisOperationsMax, "a set of operations fits a bit mask");
  return RedisSearch(operations, tolerance).run();
}

std::string text_of(const RedisOperation& operation) {
  std::vector<std::string> commands;
  if (operation.is_restore) commands.emplace_back("a restore");
  for (const RedisCommand& each : operation.commands)
    commands.push_back(base::truncated(fmt::format("{}", fmt::join(each, " ")), 100));
  return fmt::format("client {}: {}{}{} -> {}", operation.connection,
                     operation.is_transaction ? "MULTI, " : "", fmt::join(commands, ", "),
                     operation.is_transaction ? ", EXEC" : "",
                     operation.reply ? on_one_line(*operation.reply) : "unknown");
}

}  // namespace ovid::service_sim
