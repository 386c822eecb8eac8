#include "agents/entities/host/admission.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace ovid::entities {

std::size_t history_bytes(const table::Table& table) {
  return usage_of(table, Space::Timeline).bytes + usage_of(table, Space::History).bytes +
         usage_of(table, Space::HistoryIndex).bytes;
}

ShardUsage ShardUsage::of(const table::Table& table, const Limits& limits) {
  const auto bytes = [&](auto... spaces) { return (usage_of(table, spaces).bytes + ...); };
  ShardUsage usage{.backlog = bytes(Space::Outbox),
                   .parked = bytes(Space::Parked),
                   .replies = bytes(Space::Reply, Space::ReplyIndex, Space::CompactReply,
                                    Space::ReplyGeneration),
                   .waiting_signals = bytes(Space::WaitingSignal)};
  // The counters of partitions and lanes are bounded by their number, and never shrink.
  // Whether a deadline is provisional must not decide whether its step is admitted.
  usage.data =
      table.bytes() -
      bytes(Space::Header, Space::Sent, Space::Received, Space::EndCount, Space::Provisional) -
      history_bytes(table) - std::min(usage.parked, limits.parked) -
      std::min(usage.replies, limits.replies);
  return usage;
}

std::optional<Limit> refusing_limit(const Limits& limits, const ShardUsage& usage, Demand demand) {
  if (demand.is_new_work) {
    if (demand.has_new_key && usage.replies >= limits.replies) return Limit::Replies;
    if (demand.grows && usage.data >= limits.capacity) return Limit::Capacity;
    if (demand.grows && (usage.hears_of_backlog || usage.backlog >= limits.backlog))
      return Limit::Backlog;
  }
  // Waiting signals must not take the room of the steps that let their workflows receive them.
  const std::size_t exempt =
      demand.adds_waiting_signal ? 0 : std::min(usage.waiting_signals, limits.margin);
  if (demand.grows && usage.data - exempt >= limits.capacity + limits.margin) return Limit::Margin;
  return std::nullopt;
}

Reply reply_at(Limit limit) {
  const auto reply = [](const char* what, const char* attribute) {
    return Reply{Status::Unavailable, fmt::format("{}; see the attribute {}", what, attribute)};
  };
  switch (limit) {
    case Limit::Capacity:
      return reply("the shard is full", Limits::kCapacity);
    case Limit::Margin:
      return reply("the shard is full, and has used up its margin", Limits::kCapacity);
    case Limit::Backlog:
      return reply("too many messages and tasks are waiting", Limits::kBacklog);
    case Limit::Replies:
      break;
  }
  return reply("the shard holds too many idempotency keys", Limits::kReplies);
}

std::vector<std::string> reached_limits(const Limits& limits, const ShardUsage& usage) {
  std::vector<std::string> names;
  if (usage.data >= limits.capacity) names.emplace_back(Limits::kCapacity);
  if (refusing_limit(limits, usage, {.adds_waiting_signal = true}))
    names.emplace_back(Limits::kMargin);
  if (usage.backlog >= limits.backlog) names.emplace_back(Limits::kBacklog);
  if (usage.parked >= limits.parked) names.emplace_back(Limits::kParked);
  if (usage.replies >= limits.replies) names.emplace_back(Limits::kReplies);
  return names;
}

}  // namespace ovid::entities
