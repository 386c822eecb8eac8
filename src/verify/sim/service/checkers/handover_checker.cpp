#include "verify/sim/service/checkers/handover_checker.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "verify/sim/service/faults/late_handlers.hpp"

namespace ovid::service_sim {
namespace {

/// A fault may cause an election so much later.
constexpr base::Duration kFaultAftermath = std::chrono::seconds(4);
/// The peers have learned of a change of a worker by then.
constexpr base::Duration kWorkerReportDelay = std::chrono::milliseconds(500);

class HandoverChecker final : public Plugin {
 public:
  explicit HandoverChecker(ServiceRun& run) : run_(run) {}

  void tick(SimulatedBox& box) override {
    const cluster::Layout& layout = box.supervisor().layout();
    for (const auto& [group, plan] : layout.groups) {
      const auto* status = status_of(box.supervisor().reports(), box.number, group);
      if (plan.logging != cluster::Logging::Keyed || !status || !status->leads) continue;
      const cluster::Leadership now{box.number, status->epoch, status->ballot};
      cluster::Leadership& latest = leaders_.try_emplace(group, now).first->second;
      if (std::tie(now.epoch, now.ballot) <= std::tie(latest.epoch, latest.ballot)) continue;
      const cluster::BoxNumber former = std::exchange(latest, now).box;
      // One of two voters loses its majority when the other restarts.
      if (status->voters.size() >= 3 && !has_worker(run_, box.number) && has_worker(run_, former) &&
          !is_disturbed(box.number))
        run_.fail(fmt::format("the leadership of {} moves to box {}, which has no worker",
                              layout.group_name(group), box.name));
    }
  }

 private:
  /// Returns whether anything but the restart of the new leader may have forced the election.
  bool is_disturbed(cluster::BoxNumber leader) const {
    const sim::Control& world = run_.world();
    const base::Time since = world.now() - kFaultAftermath;
    const auto disturbs = [&](const auto& box) {
      return (box.second != leader && world.last_fault({box.second}) >= since) ||
             std::ranges::any_of(run_.scenario.boxes, [&](const auto& other) {
               return world.last_path_fault({box.second}, {other.second}) >= since;
             });
    };
    return !world.is_fast() || last_worker_change(run_) >= world.now() - kWorkerReportDelay ||
           std::ranges::any_of(run_.scenario.boxes, disturbs);
  }

  ServiceRun& run_;
  std::map<cluster::GroupId, cluster::Leadership> leaders_;  // The latest of each group.
};

}  // namespace

std::unique_ptr<Plugin> make_handover_checker(ServiceRun& run) {
  return std::make_unique<HandoverChecker>(run);
}

}  // namespace ovid::service_sim
