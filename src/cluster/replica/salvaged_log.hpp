#pragma once

// The log of one group, pieced together from the intact parts of its replicas' journals.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/replica/applier.hpp"
#include "core/store/salvage.hpp"

namespace ovid::cluster {

/// Borrows the bytes of the journals.
class SalvagedLog {
 public:
  /// One journal from its beginning to its replacement.
  void add(std::span<const store::Salvaged> journal);

  struct Replay {
    std::size_t skipped = 0;  ///< slots that no journal has
    paxos::Slot first_skipped = 0;
    std::size_t unapplied = 0;  ///< slots after a missing one
  };
  /// Applies the decided command of each slot, or else the one accepted with the highest ballot.
  /// Ends at a missing slot, unless it `skips`, which is only for Logging::Inputs.
  Replay replay(Applier& applier, bool skips) const;

 private:
  struct Vote {
    std::uint64_t epoch = 0;
    bool may_be_later = false;  // the record of a later epoch may be lost
    bool decided = false;
    paxos::Ballot ballot{};
    std::string_view command{};
  };
  class Reader;

  using Votes = std::multimap<paxos::Slot, Vote>;

  /// The best vote for the first slot from `first` on that has a valid one.
  Votes::const_iterator next_vote(paxos::Slot first, std::uint64_t epoch) const;

  Votes votes_;
};

}  // namespace ovid::cluster
