#pragma once

// Checks that no minority stalls a store: a request that enters at a healthy box is answered,
// across a failover too, if that box is connected to a healthy majority of every shard. Simulated
// calls fail after 3 s at the latest, which is therefore the bound. Enabled by `ovid sim
// --progress`.

#include <map>
#include <optional>
#include <string>

#include "harness/service_run.hpp"

namespace ovid::harness {

class ProgressChecker final : public Plugin {
 public:
  explicit ProgressChecker(ServiceRun& run);

  /// A call that was made at this box at `called` has this result now.
  void returned(SimulatedBox& box, const std::string& agent, base::Time called,
                const cluster::Result& result);

  void tick(SimulatedBox& box) override;
  std::string describe() const override;

 private:
  /// How many voters are unhealthy, if a majority is connected to the box and healthy since then.
  std::optional<int> unhealthy_minority(cluster::BoxNumber box, const cluster::GroupPlan& plan,
                                        base::Time since) const;

  ServiceRun& run_;
  base::Time changing_at_{};  // the last time when the layout was not stable
  cluster::Version version_ = 0;
  /// By box: the last time when it was not a voter of all its groups.
  std::map<cluster::BoxNumber, base::Time> joining_at_;
};

}  // namespace ovid::harness
