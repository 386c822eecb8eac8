#pragma once

// What a box knows of its own clocks and those of its peers. It reads theirs in numbered rounds,
// which all groups that it leads share.

#include <cstdint>
#include <map>

#include "cluster/machine/group_clock.hpp"
#include "cluster/replica/message.hpp"

namespace ovid::cluster {

class Context;

/// Owned by the context that it borrows.
class BoxClocks {
 public:
  explicit BoxClocks(Context& box) : box_(box) {}

  ClockReading own() const;
  /// Asks these peers for a reading, and returns the number of the round.
  std::uint64_t begin_round(const Voters& boxes);
  void receive(BoxNumber from, const ClockProbe& probe);
  void disconnect(BoxNumber peer) { peers_.erase(peer); }

  /// The latest readings of the peers that have replied to this round or a later one.
  ClockReadings since(std::uint64_t round) const;
  /// The latest readings of all boxes, this one included.
  ClockReadings latest() const;
  /// See Report::clock_offsets.
  std::map<BoxNumber, std::int64_t> offsets() const;

 private:
  struct Peer {
    std::uint64_t round = 0;
    ClockReading reading{};
    base::Duration offset{};  // the smallest that the delays of the messages cannot explain
  };

  Context& box_;
  std::uint64_t round_ = 0;
  std::map<BoxNumber, Peer> peers_;
};

}  // namespace ovid::cluster
