#include "verify/sim/service/checkers/leader_checker.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "replication/config/topology.hpp"
#include "verify/sim/service/faults/planned_restarts.hpp"

namespace ovid::service_sim {
namespace {

/// A fault or a change may cause an election so much later.
constexpr base::Duration kElectionAftermath = std::chrono::seconds(4);

class LeaderChecker final : public Plugin {
 public:
  explicit LeaderChecker(ServiceRun& run) : run_(run) {}

  void configure(cluster::Settings& settings) override {
    settling_time_ = settings.tuning.settling_time;
  }
  void started(SimulatedBox& box) override { started_at_[box.number] = run_.world().now(); }

  void tick(SimulatedBox& box) override {
    const base::Time now = run_.world().now();
    const cluster::Layout& layout = run_.groups.layout();
    if (std::exchange(version_, layout.version) != layout.version || layout.change)
      changing_at_ = now;
    // A settling time that has doubled is at most twice as long as the run had been by then.
    if (now > base::Time(run_.scenario.length) && now < base::Time(3 * run_.scenario.length) &&
        pending())
      run_.world().note_progress();
    for (const auto& [group, plan] : layout.groups) {
      const auto* status = status_of(box.supervisor().reports(), box.number, group);
      if (status && status->leads && is_checked(plan)) saw_leader(group, *status);
    }
  }

  std::optional<std::string> pending() const override {
    if (!run_.world().is_fast()) return std::nullopt;
    const cluster::Layout& layout = run_.groups.layout();
    for (const auto& [group, plan] : layout.groups)
      if (is_checked(plan) && leader_of(run_.groups.reports(), group) != plan.boxes.front())
        return fmt::format("the leadership of {} has not returned to box {}",
                           layout.group_name(group), layout.box_name(plan.boxes.front()));
    return std::nullopt;
  }

 private:
  struct SeenTerm {
    cluster::Leadership leader{};
    base::Time since = base::kNever;
    base::Time last_seen{};
  };

  bool is_checked(const cluster::GroupPlan& plan) const {
    return !plan.boxes.empty() &&
           (plan.agent == cluster::kController ||
            run_.groups.layout().spec.agents.at(plan.agent).type == config::kStoreProtocol);
  }

  /// Returns whether nothing has happened since then that could cost this box its leadership.
  bool is_undisturbed(cluster::BoxNumber box, base::Time since) const {
    since -= kElectionAftermath;
    return changing_at_ < since && run_.world().last_fault({box}) < since &&
           !is_leaving(run_.groups.reports(), box) && has_only_planned_changes(run_, since);
  }

  void saw_leader(cluster::GroupId group, const cluster::ReplicaStatus& status) {
    const cluster::Leadership leader{status.ballot.leader.value, status.epoch, status.ballot};
    const base::Time now = run_.world().now();
    SeenTerm& term = terms_[group];
    if (std::tie(leader.epoch, leader.ballot) < std::tie(term.leader.epoch, term.leader.ballot))
      return;
    if (leader.epoch == term.leader.epoch && leader.box != term.leader.box)
      check_move(group, term, leader.box);
    if (leader != term.leader) term = {leader, now};
    term.last_seen = now;
  }

  void check_move(cluster::GroupId group, const SeenTerm& former, cluster::BoxNumber to) {
    const cluster::Layout& layout = run_.groups.layout();
    const cluster::GroupPlan& plan = layout.groups.at(group);
    if (to == plan.boxes.front()) ++run_.coverage.states["leadership back on its preferred box"];
    // One of two voters loses its majority even when the other stops by plan.
    if (plan.boxes.size() < 3 || !is_undisturbed(former.leader.box, former.last_seen)) return;
    if (former.leader.box == plan.boxes.front())
      run_.fail(fmt::format("the leadership of {} leaves its preferred box {} without a cause",
                            layout.group_name(group), layout.box_name(former.leader.box)));
    // Half of the time allows for clocks that drift.
    const base::Duration uptime = run_.world().now() - started_at_.at(to);
    if (former.since < started_at_.at(to) && uptime < settling_time_ / 2)
      run_.fail(fmt::format("box {} deposes the leader of {} only {:.0f} ms after its start",
                            layout.box_name(to), layout.group_name(group), base::in_ms(uptime)));
  }

  ServiceRun& run_;
  base::Duration settling_time_{};
  std::map<cluster::BoxNumber, base::Time> started_at_;
  std::map<cluster::GroupId, SeenTerm> terms_;  // The latest term of each group.
  cluster::Version version_ = 0;
  base::Time changing_at_{};
};

}  // namespace

std::unique_ptr<Plugin> make_leader_checker(ServiceRun& run) {
  return std::make_unique<LeaderChecker>(run);
}

}  // namespace ovid::service_sim
