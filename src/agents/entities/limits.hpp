#pragma once

// The attributes of an application. Most limit what one shard holds (admission.hpp).

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "agents/entities/records.hpp"
#include "ovid/config/agent_type.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::entities {

struct Limits {
  static constexpr const char* kCapacity = "capacity";
  static constexpr const char* kMargin = cluster::kMarginAttribute;
  static constexpr const char* kBacklog = "backlog_capacity";
  static constexpr const char* kParked = "parked_capacity";
  static constexpr const char* kReplies = "idempotency_capacity";
  static constexpr const char* kHistories = cluster::kHistoryAttribute;
  static constexpr const char* kReplyLifetime = "idempotency_seconds";
  static constexpr const char* kHandlerTime = cluster::kHandlerTimeAttribute;

  static std::vector<config::AttributeRule> rules() {
    std::vector<config::AttributeRule> all;
    for (const char* name : {kCapacity, kMargin, kBacklog, kParked, kReplies, kReplyLifetime})
      all.push_back({.name = name,
                     .kind = config::AttributeKind::Number,
                     .required = false,
                     .min = 1,
                     .max = std::int64_t{1} << 40});
    all.back().max = std::int64_t{86400} * 365;
    all.push_back(all.back());
    all.back().name = kHandlerTime;
    all.back().max = 3600;
    all.push_back(all.back());
    all.back().name = cluster::kDrainTimeAttribute;
    all.back().min = 0;
    all.push_back(all.front());
    all.back().name = kHistories;
    all.back().min = 0;
    return all;
  }

  explicit Limits(const config::Attributes& attributes) {
    const auto read = [&](const char* name, std::size_t& bytes) {
      if (attributes.has(name)) bytes = static_cast<std::size_t>(attributes.number(name));
    };
    read(kCapacity, capacity);
    read(kMargin, margin);
    read(kBacklog, backlog);
    read(kParked, parked);
    read(kReplies, replies);
    read(kHistories, histories);
    if (attributes.has(kReplyLifetime))
      reply_lifetime = std::chrono::seconds(attributes.number(kReplyLifetime));
    if (attributes.has(kHandlerTime))
      handler_deadline = std::chrono::seconds(attributes.number(kHandlerTime));
  }

  std::size_t capacity = std::size_t{1} << 30;
  /// Accepted work may exceed the capacity by this much. Without a bound, a result that starts the
  /// next task could fill the memory.
  std::size_t margin = std::size_t{64} << 20;
  std::size_t backlog = std::size_t{64} << 20;
  std::size_t parked = std::size_t{16} << 20;
  std::size_t replies = std::size_t{256} << 20;
  std::size_t histories = std::size_t{64} << 20;  ///< see history_store.hpp
  base::Duration reply_lifetime = std::chrono::hours(1);
  std::optional<base::Duration> handler_deadline;  ///< The default depends on the language.
};

}  // namespace ovid::entities
