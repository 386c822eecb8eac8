#pragma once

// Takes all boxes of one zone away while a change moves replicas: they crash, lose power, or are
// cut off from the other zones. Scheduled faults seldom hit so many boxes, and know no zones.

#include <cstdint>
#include <set>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class ZoneOutage final : public Plugin {
 public:
  explicit ZoneOutage(ServiceRun& run);

  void proposed(SimulatedBox& box, cluster::GroupId group, const cluster::Voters& voters) override;

  /// Returns the boxes of the lost zone if the latest change must serve without them. That is so if
  /// it moves only replicas, and each group has a majority elsewhere, before and after.
  std::set<cluster::BoxNumber> dispensable_boxes() const;
  bool is_active() const { return run_.world().now() < until_; }

 private:
  void begin(const cluster::Layout& layout);
  bool is_tolerated_by(const cluster::Layout& layout) const;

  ServiceRun& run_;
  sim::Faults verbs_;
  std::uint64_t proposals_left_ = 0;  // It begins after so many changes of voters.
  std::set<cluster::BoxNumber> boxes_;
  base::Time until_{};
  std::uint64_t tolerant_change_ = 0;  // The token of that change.
};

}  // namespace ovid::service_sim
