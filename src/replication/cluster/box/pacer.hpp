#pragma once

// Limits the background calls (Calls::connect_background) that a box has open at one group. A group
// executes calls in the order of their arrival, so all that is open delays the next client.
//
// The leader reports what each background call has cost. The open calls of all boxes together may
// be expected to cost half of a round trip, within fixed bounds. So the rest of the group's time
// is left for clients and timers, and neither a load of clients nor a slow commit shrinks the share
// of the background.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"
#include "replication/cluster/layout/calls.hpp"

namespace ovid::cluster {

/// A pure value that a forwarder owns. A call is held, released, opened and closed, in this order.
class Pacer {
 public:
  using Ticket = std::pair<base::ClientId, std::uint64_t>;

  void hold(Ticket ticket, BackgroundQueue queue) { queues_[queue].held.push_back(ticket); }
  /// Returns the held call that may be opened now, if any. The owner may have dropped it meanwhile.
  std::optional<Ticket> release();

  void open(std::uint64_t number, BackgroundQueue queue, std::size_t bytes, base::Time now);
  /// The leader has executed a call, and has lately had such calls from `senders` boxes. Like
  /// close(), it ignores a number that is not open.
  void measure(std::uint64_t number, base::Duration cost, std::uint64_t senders, base::Time now);
  void close(std::uint64_t number, bool has_result);
  void tick();

 private:
  struct Queue {
    /// Returns the expected cost of the open calls.
    base::Duration load() const;

    std::deque<Ticket> held{};
    std::size_t calls = 0;    // The number of open calls.
    std::size_t bytes = 0;    // of those
    std::size_t results = 0;  // halved in each tick
    double mean_cost_ns = 0;  // of the latest calls
    double mean_bytes = 0;
  };
  struct Open {
    BackgroundQueue queue;
    std::size_t bytes;
    base::Time at;
  };

  bool has_room() const;

  std::map<BackgroundQueue, Queue> queues_;
  std::map<std::uint64_t, Open> open_;  // by number
  base::Duration round_trip_{};         // of the latest call
  std::uint64_t senders_ = 1;
};

}  // namespace ovid::cluster
