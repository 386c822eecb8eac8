#pragma once

// The applied slots that a replica keeps in memory. Lagging peers catch up from them, and their
// digests show whether replicas have computed the same effects.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

/// Returns the group's limit on the bytes of its log, given the limit in Tuning. The controller's
/// is lower: each of its entries holds a whole layout, so its snapshot is about as small as one.
std::size_t log_limit(const GroupPlan& plan, std::size_t tuned_bytes);

class LogTail {
 public:
  LogTail(Context& box, GroupId group, paxos::Slot first, std::uint64_t digest)
      : box_(box), group_(group), first_(first), positions_{{0, digest}} {}

  void add(std::size_t bytes, std::uint64_t digest);
  paxos::Slot first() const { return first_; }
  /// The first slot that is not applied.
  paxos::Slot end() const { return first_ + positions_.size() - 1; }
  struct Sizes {
    std::size_t state_bytes;
    std::size_t unsent_bytes;  ///< What the replica's slowest upload still holds.
  };
  /// Drops slots beyond a limit that grows with the state. Those that a running peer needs share
  /// the state's size once more with that upload. A call drops a bounded number.
  void trim(Sizes sizes);

  /// Compares with the latest reports of the peers whose state the same code has computed. Returns
  /// a box that has newly been found to differ.
  std::optional<BoxNumber> compare(const Voters& voters, const CodeStatus& own);
  /// False also if the peer is at a slot that is not retained here.
  bool differs_from(const ReplicaStatus& peer) const;
  bool confirmed(const Voters& voters) const;
  /// A peer that differs from this replica, and that a majority agrees with.
  std::optional<BoxNumber> outvoted_by() const;

 private:
  struct Applied {
    std::size_t bytes;  // of the slot before it
    std::uint64_t digest;
  };

  std::size_t least_limit();

  Context& box_;
  GroupId group_;
  paxos::Slot first_;
  std::deque<Applied> positions_;  // before first_, and after each slot
  std::size_t bytes_ = 0;
  std::size_t shards_ = 1;  // The box has so many replicated groups in the layout `counted_in_`.
  Version counted_in_ = 0;
  std::map<BoxNumber, std::pair<paxos::Slot, bool>> agrees_;  // the last comparison with each voter
};

}  // namespace ovid::cluster
