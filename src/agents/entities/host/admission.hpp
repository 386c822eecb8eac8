#pragma once

// Decides what a shard accepts. Limits act at the entrance: they refuse new work, and let accepted
// work run until the shard has also used up its margin.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/limits.hpp"

namespace ovid::entities {

/// Returns the bytes of histories, which have a budget of their own, and never refuse a step.
std::size_t history_bytes(const table::Table& table);

/// The bytes that count towards each limit.
struct ShardUsage {
  /// The data, with the backlog and whatever exceeds the limits of `parked` and `replies`.
  std::size_t data = 0;
  std::size_t backlog = 0;
  std::size_t parked = 0;
  std::size_t replies = 0;
  std::size_t waiting_signals = 0;  ///< A part of `data`.
  bool hears_of_backlog = false;    ///< Some shard has reported that its backlog is full.

  static ShardUsage of(const table::Table& table, const Limits& limits);
};

/// What a step asks of its shard.
struct Demand {
  /// It is a client's call that neither signals nor cancels an open workflow.
  bool is_new_work = false;
  bool has_new_key = false;
  bool grows = true;  ///< It increases ShardUsage::data.
  bool adds_waiting_signal = false;
};

enum class Limit : std::uint8_t { Capacity, Margin, Backlog, Replies };

/// Returns the limit that forbids the step, if any. `usage` is from before the step.
[[nodiscard]] std::optional<Limit> refusing_limit(const Limits& limits, const ShardUsage& usage,
                                                  Demand demand);
Reply reply_at(Limit limit);
/// Returns the attributes whose limits the shard has reached.
std::vector<std::string> reached_limits(const Limits& limits, const ShardUsage& usage);

}  // namespace ovid::entities
