#pragma once

// Carries the messages in a shard's outbox to their partitions, and acknowledges those that were
// accepted. Every request may be lost or repeated, also by a former leader: the numbers of the
// lanes make each message take effect once.

#include <array>
#include <cstdint>
#include <deque>
#include <vector>

#include "cluster/layout/relay.hpp"
#include "core/base/timers.hpp"
#include "entities/partition_calls.hpp"

namespace ovid::entities {

/// Borrows its arguments.
class Lanes {
 public:
  Lanes(const cluster::Relay::Parts& box, PartitionCalls& calls) : box_(box), calls_(calls) {}

  /// The messages of each partition must be added in the order of their sequence numbers.
  void add(OutboxId message, Partition receiver);
  /// Forgets the messages of a partition that the shard no longer serves.
  void forget(Partition sender);
  void work(const table::Table& committed);
  base::Time deadline() const { return std::min(deliveries_.next(), acknowledgements_.next()); }

 private:
  /// A partition has at most one request of each kind, which is either scheduled or open.
  enum class State : std::uint8_t {
    Idle,       // The queue is empty.
    Scheduled,  // The queue has a timer.
    Open,       // The queue waits for a reply.
  };
  template <typename Entry>
  struct Queue {
    std::deque<Entry> entries{};
    State state = State::Idle;
    std::uint32_t failures = 0;
  };

  /// Appends an entry, and returns whether the caller has to set the queue's timer.
  template <typename Entry>
  static bool push(Queue<Entry>& queue, Entry entry);
  /// Ends the open request, and returns whether the caller has to set the queue's timer.
  template <typename Entry>
  static bool close(Queue<Entry>& queue, bool has_succeeded);
  void deliver(Partition receiver, const table::Table& committed);
  void delivered(Partition receiver, const std::vector<OutboxId>& offered, std::size_t accepted);
  void acknowledge(Partition sender);

  const cluster::Relay::Parts& box_;
  PartitionCalls& calls_;
  std::array<Queue<OutboxId>, kPartitions> undelivered_;          // by receiver
  std::array<Queue<std::uint64_t>, kPartitions> unacknowledged_;  // by sender
  std::array<std::uint64_t, kPartitions> last_added_{};           // the sequence number, by sender
  base::Timers<Partition> deliveries_;
  base::Timers<Partition> acknowledgements_;
};

}  // namespace ovid::entities
