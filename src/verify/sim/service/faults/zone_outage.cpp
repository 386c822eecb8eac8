#include "verify/sim/service/faults/zone_outage.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <string>

#include "verify/sim/faults/schedule.hpp"

namespace ovid::service_sim {

ZoneOutage::ZoneOutage(ServiceRun& run) : run_(run) {
  for (const sim::Verb verb : {sim::Verb::Crash, sim::Verb::PowerCut, sim::Verb::Partition})
    if (std::ranges::count(run.scenario.faults, verb) > 0) verbs_.push_back(verb);
}

void ZoneOutage::proposed(SimulatedBox& box, cluster::GroupId /*group*/,
                          const cluster::Voters& /*voters*/) {
  const cluster::Layout& layout = box.supervisor().layout();
  if (!run_.scenario.randomize || verbs_.empty() || !boxes_.empty() || !layout.change ||
      layout.change->placing.empty() || layout.spec.zones.empty())
    return;
  if (proposals_left_ == 0) proposals_left_ = 1 + run_.random(layout.change->placing.size());
  if (--proposals_left_ == 0) begin(layout);
}

void ZoneOutage::begin(const cluster::Layout& layout) {
  const base::Time now = run_.world().now();
  sim::Action fault;
  fault.verb = verbs_[run_.random(verbs_.size())];
  fault.lasting = std::min<base::Duration>(std::chrono::milliseconds(5000 + run_.random(5000)),
                                           base::Time(sim::quiet_from(run_.scenario.length)) - now);
  if (fault.lasting <= base::Duration()) return;
  const auto& zones = layout.spec.zones;
  const std::string& lost =
      std::next(zones.begin(), static_cast<std::ptrdiff_t>(run_.random(zones.size())))->second;
  for (const auto& [name, box] : run_.scenario.boxes)
    (zones.contains(name) && zones.at(name) == lost ? fault.left : fault.right).push_back({box});
  if (fault.right.empty()) return;
  if (!sim::kills(fault.verb)) run_.world().inject(fault);
  for (const base::NodeId box : fault.left) {
    boxes_.insert(box.value);
    if (sim::kills(fault.verb)) run_.world().inject(sim::action_at(box, fault.verb, fault.lasting));
  }
  until_ = now + fault.lasting;
  if (is_tolerated_by(layout)) tolerant_change_ = layout.token;
  if (layout.change->rebalances) ++run_.coverage.states["zone lost during a rebalancing"];
}

bool ZoneOutage::is_tolerated_by(const cluster::Layout& layout) const {
  const auto survives = [this](const auto& boxes) {
    const auto is_lost = [this](cluster::BoxNumber box) { return boxes_.contains(box); };
    return 2 * std::ranges::count_if(boxes, is_lost) < std::ssize(boxes);
  };
  return std::ranges::all_of(layout.groups, [&](const auto& each) {
    const auto& [group, plan] = each;
    const auto goal = layout.change->goals.find(group);
    const cluster::ReplicaStatus* status = most_advanced(run_.groups.reports(), group);
    return goal != layout.change->goals.end() && goal->second.slots == plan.slots && status &&
           survives(cluster::boxes_of(status->voters)) && survives(goal->second.boxes);
  });
}

std::set<cluster::BoxNumber> ZoneOutage::dispensable_boxes() const {
  return run_.groups.layout().token == tolerant_change_ ? boxes_ : std::set<cluster::BoxNumber>();
}

}  // namespace ovid::service_sim
