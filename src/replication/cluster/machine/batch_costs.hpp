#pragma once

// Adds up what the calls of each box have cost in one batch, so that a box cannot multiply its
// budget (kStepsCostMax) by sending its calls in separate entries. Each box has a budget of its
// own, because the slow calls of one would otherwise keep those of the others from ever running.

#include <cstdint>
#include <map>
#include <utility>

#include "ovid/base/time.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::cluster {

/// Snapshots are taken between batches, so they need none of this.
class BatchCosts {
 public:
  /// Call it once for each entry of calls, and add the cost of the entry's steps to the result.
  /// `batch` is any number that tells consecutive batches apart, or 0 for an entry without one.
  base::Duration& spent_by(BoxNumber box, std::uint64_t batch, Level level) {
    if (std::exchange(batch_, batch) != batch || batch == 0 || level < agent::kBatchBudgetLevel)
      spent_.clear();
    return spent_[box];
  }

 private:
  std::uint64_t batch_ = 0;
  std::map<BoxNumber, base::Duration> spent_;
};

}  // namespace ovid::cluster
