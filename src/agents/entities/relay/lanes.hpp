#pragma once

// Carries the messages in a shard's outbox to their partitions, and acknowledges those that were
// accepted. Every request may be lost or repeated, also by a former leader: the numbers of the
// lanes make each message take effect once.
//
// A delivery is one step of its receiver, which has time for few costly handlers. So after a
// partition has accepted only a part of one, its deliveries *overlap*: the next is sent as soon as
// the box's pacer has let the last one go. The receiver skips what it has accepted meanwhile.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "agents/entities/relay/partition_calls.hpp"
#include "core/base/timers.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::entities {

/// Borrows its arguments.
class Lanes {
 public:
  Lanes(const cluster::Relay::Parts& box, PartitionCalls& calls) : box_(box), calls_(calls) {}

  /// The messages of each partition must be added in the order of their sequence numbers.
  /// Those that could end the same waits of a workflow have the same `topic`, and others have 0.
  void add(OutboxId message, Partition receiver, std::uint64_t topic = 0);
  /// Forgets the messages of a partition that the shard no longer serves.
  void forget(Partition sender);
  void work(const table::Table& committed);
  base::Time deadline() const { return std::min(deliveries_.next(), acknowledgements_.next()); }

 private:
  static constexpr std::size_t kDeliveryMessagesMax = 128;

  /// The requests of one kind for a partition are either scheduled or open.
  enum class State : std::uint8_t {
    Idle,       // The queue is empty.
    Scheduled,  // The queue has a timer.
    Open,       // The queue waits for its replies.
  };
  struct Requester {
    /// An entry has been appended. Returns whether the caller has to set the timer.
    bool schedule(bool is_only_entry);
    /// Ends the last open request, and returns whether the caller has to set the timer.
    bool close(bool has_succeeded, bool has_entries);

    State state = State::Idle;
    std::uint32_t failures = 0;
  };
  struct Queued {
    std::uint64_t sequence;
    std::uint64_t topic;
  };
  /// The messages for one receiver. Its lanes take turns, so that a long or blocked one stops no
  /// other.
  struct Undelivered {
    std::map<Partition, std::deque<Queued>> lanes{};  // by sender; none is empty
    Partition next_sender = 0;
    /// The most messages of the next delivery. The log holds the whole request, so it should not be
    /// much more than the receiver accepts.
    std::size_t offered_max = kDeliveryMessagesMax;
    bool is_blocked = false;    // whether the receiver accepted nothing of the last delivery
    OutboxId announces_from{};  // where Deliver::waiting continues
    std::size_t open = 0;       // the deliveries without a reply
    Requester requester{};
  };
  struct Unacknowledged {
    std::deque<std::uint64_t> sequences{};
    Requester requester{};
  };

  /// Fills the request, and returns the ids of its messages.
  static std::vector<OutboxId> offer(Undelivered& queue, const table::Table& committed,
                                     Deliver& request);
  /// Returns the next part of Deliver::waiting, with the first message of each topic in each lane.
  static std::vector<Message> announce(Undelivered& queue, const table::Table& committed);
  void deliver(Partition receiver, const table::Table& committed);
  void delivered(Partition receiver, const std::vector<OutboxId>& offered, std::size_t accepted);
  void acknowledge(Partition sender);

  const cluster::Relay::Parts& box_;
  PartitionCalls& calls_;
  std::array<Undelivered, kPartitions> undelivered_;        // by receiver
  std::array<Unacknowledged, kPartitions> unacknowledged_;  // by sender
  std::array<std::uint64_t, kPartitions> last_added_{};     // the sequence number, by sender
  std::set<Partition> overlapping_;  // the receivers that accepted a part of their last delivery
  base::Timers<Partition> deliveries_;
  base::Timers<Partition> acknowledgements_;
};

}  // namespace ovid::entities
