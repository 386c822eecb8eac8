#include "verify/sim/service/checkers/placement_checker.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

namespace ovid::service_sim {
namespace {

/// These are the zones or the hosts of a layout. A box without one is alone in its own.
struct FailureDomains {
  const cluster::Layout& layout;
  const std::map<std::string, std::string>& by_box;

  std::string of(cluster::BoxNumber box) const {
    const std::string name = layout.box_name(box);
    return by_box.contains(name) ? by_box.at(name) : "box " + name;
  }
  std::map<std::string, std::size_t> count(const std::vector<cluster::BoxNumber>& boxes) const {
    std::map<std::string, std::size_t> counts;
    for (const cluster::BoxNumber box : boxes) ++counts[of(box)];
    return counts;
  }
  std::optional<std::string> majority_of(const std::vector<cluster::BoxNumber>& boxes) const {
    for (const auto& [domain, held] : count(boxes))
      if (2 * held > boxes.size()) return domain;
    return std::nullopt;
  }
  bool can_spread(const std::vector<cluster::BoxNumber>& allowed, std::size_t replicas) const {
    std::size_t room = 0;
    for (const auto& [domain, boxes] : count(allowed)) room += std::min(boxes, replicas / 2);
    return room >= replicas;
  }
};

class PlacementChecker final : public Plugin {
 public:
  explicit PlacementChecker(ServiceRun& run) : run_(run) {}

  void proposed(SimulatedBox& box, cluster::GroupId group, const cluster::Voters& voters) override {
    const cluster::Layout& layout = box.supervisor().layout();
    const cluster::ReplicaStatus* own = status_of(box.supervisor().reports(), box.number, group);
    if (!layout.change || !layout.change->rebalances || layout.aborted ||
        layout.is_departing(group) || !own || own->voters.size() != voters.size())
      return;
    const auto added = std::ranges::count_if(
        voters, [own](const auto& voter) { return !own->voters.contains(voter.first); });
    if (added > 1)
      fail(fmt::format("replaces {} voters of {} at once", added, layout.group_name(group)));
    for (const auto* by_box : {&layout.spec.zones, &layout.spec.hosts}) {
      const FailureDomains domains{layout, *by_box};
      const auto holder = domains.majority_of(cluster::boxes_of(voters));
      if (holder && !domains.majority_of(cluster::boxes_of(own->voters)) &&
          !domains.majority_of(layout.change->goals.at(group).boxes))
        fail(fmt::format("gives {} a majority of {}", *holder, layout.group_name(group)));
    }
    if (added == 1) ++run_.coverage.states["voter replaced by a rebalancing"];
  }

  void turn_ends(SimulatedBox& /*box*/) override {
    const cluster::Layout& layout = run_.groups.layout();
    if (layout.change && layout.change->rebalances) token_ = layout.token;
    if (layout.change || layout.aborted || token_ != layout.token) return;
    token_.reset();
    for (const auto& [group, plan] : layout.groups)
      if (plan.agent != cluster::kController && plan.is_durable()) check_result(layout, group);
    ++run_.coverage.states["rebalancing completed"];
  }

 private:
  void fail(const std::string& what) { run_.fail("a rebalancing " + what); }

  void check_result(const cluster::Layout& layout, cluster::GroupId group) {
    const cluster::Spec& spec = layout.spec;
    const cluster::GroupPlan& plan = layout.groups.at(group);
    std::vector<cluster::BoxNumber> allowed;
    for (const std::string& name : spec.agents.at(plan.agent).boxes)
      allowed.push_back(spec.boxes.at(name));
    const FailureDomains widest{layout, spec.zones.empty() ? spec.hosts : spec.zones};
    if (const auto holder = widest.majority_of(plan.boxes);
        holder && widest.can_spread(allowed, plan.boxes.size()))
      fail(fmt::format("leaves {} with a majority of {}", *holder, layout.group_name(group)));
    if (const auto zone = spec.leader_zones.find(plan.agent);
        zone != spec.leader_zones.end() && widest.of(plan.boxes.front()) != zone->second)
      fail(fmt::format("leaves the leader of {} outside {}", layout.group_name(group),
                       zone->second));
    // The balance of one agent may have to yield to that of another.
    if (spec.agents.size() == 1) check_balance(layout, plan, allowed);
  }

  /// No replica may have a much emptier box to go to that is as good for the spread of its group.
  void check_balance(const cluster::Layout& layout, const cluster::GroupPlan& plan,
                     const std::vector<cluster::BoxNumber>& allowed) {
    const FailureDomains zones{layout, layout.spec.zones};
    const FailureDomains hosts{layout, layout.spec.hosts};
    const auto used_hosts = hosts.count(plan.boxes);
    std::map<cluster::BoxNumber, int> load;
    for (const auto& [group, other] : layout.groups)
      for (const cluster::BoxNumber box : other.boxes)
        load[box] += other.agent == plan.agent ? 1 : 0;
    for (const cluster::BoxNumber from : plan.boxes)
      for (const cluster::BoxNumber to : allowed)
        if (load[from] > load[to] + 1 && !plan.is_on(to) &&
            (layout.spec.zones.empty() || zones.of(from) == zones.of(to)) &&
            (hosts.of(from) == hosts.of(to) || !used_hosts.contains(hosts.of(to))))
          fail(fmt::format("leaves {} replicas on box {}, and {} on box {}", load[from],
                           layout.box_name(from), load[to], layout.box_name(to)));
  }

  ServiceRun& run_;
  std::optional<std::uint64_t> token_;  // It names the rebalancing whose result is still to come.
};

}  // namespace

std::unique_ptr<Plugin> make_placement_checker(ServiceRun& run) {
  return std::make_unique<PlacementChecker>(run);
}

}  // namespace ovid::service_sim
