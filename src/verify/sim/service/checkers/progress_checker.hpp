#pragma once

// Checks that no minority stalls a store or an application: a request that enters at a healthy box
// is answered within 3 s, across a failover too, if that box is connected to a healthy majority of
// every shard. During a change, that is required only while all boxes are healthy, apart from
// those of a lost zone (faults/zone_outage.hpp).
//
// Scheduled faults are mostly too short to stall anything, so each seed also gives one box a long
// one. Enabled by `ovid sim --progress`.

#include <map>
#include <optional>
#include <set>
#include <string>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

/// Makes batches small enough to fill up, but not so small that the leader is overloaded.
void shrink_batches(cluster::Tuning& tuning, bool may_move_slots);

class ProgressChecker final : public Plugin {
 public:
  explicit ProgressChecker(ServiceRun& run);

  /// A call that was made at this box at `called` has this result now.
  void returned(SimulatedBox& box, const std::string& agent, base::Time called,
                const cluster::Result& result);

  void configure(cluster::Settings& settings) override;
  void tick(SimulatedBox& box) override;
  void restoring(const std::string& /*agent*/, std::uint64_t /*token*/) override {
    enabled_ = false;
  }
  std::string describe() const override;

 private:
  void handicap_a_box();
  base::Time last_fault(cluster::BoxNumber box) const;
  bool has_only_a_slow_disk(base::Time called) const;
  bool are_all_healthy(base::Time since, const std::set<cluster::BoxNumber>& ignored) const;
  /// How many voters are unhealthy, if a majority is connected to the box and healthy since then.
  std::optional<int> unhealthy_minority(cluster::BoxNumber box, const cluster::GroupPlan& plan,
                                        base::Time since) const;

  ServiceRun& run_;
  bool enabled_;
  base::Time handicap_at_ = base::kNever;
  cluster::BoxNumber slow_box_ = 0;
  base::Time slow_since_{};
  base::Time slow_until_{};
  base::Time changing_at_{};  // the last time when the layout was not stable
  cluster::Version version_ = 0;
  /// By box: the last time when it was not a voter of all its groups.
  std::map<cluster::BoxNumber, base::Time> joining_at_;
  /// By box: the last time when it was not a member, or about to be removed.
  std::map<cluster::BoxNumber, base::Time> outside_at_;
};

}  // namespace ovid::service_sim
