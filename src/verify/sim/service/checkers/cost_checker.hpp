#pragma once

// Checks the bounds on the work of one box's process: the size of its batches and of its leaders'
// queues, the requests for chunks that it has queued at a peer, and the bytes that its repairs make
// others send.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "replication/cluster/replica/message.hpp"

namespace ovid::service_sim {

class CostChecker {
 public:
  explicit CostChecker(std::function<void(std::string)> fail) : fail_(std::move(fail)) {}

  /// `entries` are followed by their logged steps. No call or message may begin beyond `limit`.
  void batched(std::string_view entries, std::size_t limit) const;
  /// A leader's queue: no call or message may begin beyond `limit`.
  void queued(const std::deque<std::string>& entries, std::size_t limit) const;
  void queued_reads(std::size_t batches, std::size_t boxes) const;

  void requested(cluster::BoxNumber from, const cluster::Fetch& fetch, base::Time now);
  void received(cluster::BoxNumber from, const cluster::Chunk& chunk);
  void disconnected(cluster::BoxNumber peer);

 private:
  struct Repair {
    cluster::BoxNumber from = 0;
    std::uint64_t transfer = 0;
    std::size_t bytes = 0;      // received in this transfer
    std::size_t discarded = 0;  // received in earlier ones that the box gave up without a cause
  };
  using Request = std::pair<std::uint64_t, std::uint64_t>;  // transfer and index

  std::function<void(std::string)> fail_;
  std::map<cluster::BoxNumber, std::map<Request, base::Time>> open_;
  std::map<cluster::GroupId, Repair> repairs_;  // whose snapshot is incomplete
};

}  // namespace ovid::service_sim
