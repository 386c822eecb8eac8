#pragma once

// A relay's requests to the partitions of its application. They are background calls, which the box
// paces. Each partition has a connection for each kind of request, so that one which is moving or
// unavailable holds up no other, and the kinds and partitions take turns.

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "agents/entities/requests.hpp"
#include "core/base/backoff.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "replication/cluster/layout/report.hpp"

namespace ovid::entities {

using cluster::OutboxId;

/// Returns the delay before a request that has failed so often is repeated.
inline base::Duration request_backoff(std::uint32_t failures) {
  return base::backoff(failures, std::chrono::milliseconds(20), std::chrono::seconds(1));
}

/// Destroying it withdraws the open requests, which may take effect all the same.
class PartitionCalls {
 public:
  /// Gets the text of the reply, or nullopt if the request may not have taken effect.
  using OnReply = std::function<void(const std::optional<std::string>&)>;

  PartitionCalls(cluster::Calls& calls, std::string agent)
      : calls_(calls), agent_(std::move(agent)) {}
  PartitionCalls(const PartitionCalls&) = delete;
  PartitionCalls& operator=(const PartitionCalls&) = delete;
  ~PartitionCalls();

  /// Never calls `on_reply` before it has returned.
  void call(const Request& request, OnReply on_reply);
  /// Returns whether the box has passed on the latest request of this kind for this partition.
  /// There must have been one.
  bool has_forwarded(const Request& like) const;

 private:
  struct Connection {
    base::ClientId client{};
    std::deque<OnReply> waiting{};
  };

  cluster::Calls& calls_;
  const std::string agent_;
  std::map<std::pair<Partition, cluster::BackgroundQueue>, Connection> connections_;
};

}  // namespace ovid::entities
