#pragma once

// What a box knows of its own clocks and those of its peers. It reads theirs in numbered rounds,
// which all groups that it leads share.

#include <cstdint>
#include <map>
#include <optional>

#include "replication/cluster/machine/group_clock.hpp"
#include "replication/cluster/replica/message.hpp"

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
  void disconnect(BoxNumber peer);

  /// The latest readings of the peers that have replied to this round or a later one.
  ClockReadings since(std::uint64_t round) const;
  /// The latest readings of all boxes, this one included.
  ClockReadings latest() const;
  /// A recent reading of each of these peers, or its last one if it is down.
  std::map<BoxNumber, OrderedReading> ordered(const Voters& boxes) const;
  /// Whether a majority of the voters has lately replied within this time.
  bool replies_within(const Voters& voters, base::Duration limit) const;
  /// Whether the peer's monotonic clock has lately kept pace with this box's.
  bool agrees_with(BoxNumber peer) const;
  /// The lowest of the latest wall clock readings. Nullopt while it has peers, but has read none.
  std::optional<base::Duration> earliest_wall() const;
  /// See Report::clock_offsets.
  std::map<BoxNumber, std::int64_t> offsets() const;

 private:
  struct Peer {
    std::uint64_t round = 0;
    ClockReading reading{};
    base::Duration offset{};  // the smallest that the delays of the messages cannot explain
    base::Duration round_trip{};
  };
  struct Asked {
    std::uint64_t round = 0;
    ClockReadings known{};  // when it began
  };
  /// The range in which the difference of the monotonic clocks was at some time.
  struct Pace {
    base::Duration least{};
    base::Duration most{};
    base::Time renew_at{};
    base::Time suspect_until{};
  };

  void compare_pace(BoxNumber peer, base::Duration least, base::Duration most);

  Context& box_;
  std::uint64_t round_ = 0;
  std::map<BoxNumber, Peer> peers_;
  std::map<BoxNumber, Asked> asked_;  // the oldest round that a peer has not replied to
  std::map<BoxNumber, OrderedReading> ordered_;
  std::map<BoxNumber, Pace> paces_;
};

}  // namespace ovid::cluster
