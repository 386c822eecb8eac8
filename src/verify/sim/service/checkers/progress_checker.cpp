#include "verify/sim/service/checkers/progress_checker.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "verify/sim/overload.hpp"
#include "verify/sim/service/clients/caller.hpp"
#include "verify/sim/service/faults/zone_outage.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kServedDuringChange = "request answered while slots move";
constexpr const char* kServedDespiteMinority = "request answered despite an unhealthy minority";
constexpr base::Duration kLatencyMax = std::chrono::seconds(3);
/// Once a single disk has been slow for kSlowDiskOnset, and nothing else is wrong.
constexpr base::Duration kSlowDiskLatencyMax = std::chrono::seconds(1);
constexpr base::Duration kSlowDiskOnset = std::chrono::seconds(5);
/// After a fault, boxes have this long to reconnect and catch up.
constexpr base::Duration kRecoveryGrace = std::chrono::seconds(4);

}  // namespace

void shrink_batches(cluster::Tuning& tuning, bool may_move_slots) {
  // An import of slots can fill as much of the pipeline as the clients need.
  const std::size_t in_flight = (may_move_slots ? 2 : 1) * sim::kLogBytesInFlightMin;
  tuning.batch_bytes = tuning.pipeline_slots == 1 ? in_flight : in_flight / 2;
  // The pipeline counts log slots, so a batch that took several would leave less in flight.
  tuning.chunk_bytes = std::max(tuning.chunk_bytes, 2 * tuning.batch_bytes);
}

ProgressChecker::ProgressChecker(ServiceRun& run)
    : run_(run), enabled_(run.scenario.checks_progress) {
  if (!enabled_) return;
  run.coverage.states[kServedDespiteMinority];
  if (run.scenario.randomize)
    handicap_at_ = base::Time(kRecoveryGrace + std::chrono::milliseconds(run.random(4000)));
}

void ProgressChecker::configure(cluster::Settings& settings) {
  if (enabled_ && run_.scenario.randomize)
    shrink_batches(settings.tuning, run_.scenario.files.size() > 1);
}

/// Its disk becomes slow or blocks, its links become narrow and long, or one of them fails.
void ProgressChecker::handicap_a_box() {
  const std::size_t boxes = run_.scenario.boxes.size();
  const auto box = static_cast<std::uint16_t>(run_.random(boxes));
  const auto lasting_ms = static_cast<std::int64_t>(8000 + run_.random(7000));
  std::vector verbs{sim::Verb::DiskSlow, sim::Verb::DiskSlow, sim::Verb::Poor, sim::Verb::Block};
  std::erase_if(
      verbs, [&](sim::Verb verb) { return std::ranges::count(run_.scenario.faults, verb) == 0; });
  if (verbs.empty() || boxes == 1) return;
  sim::Action fault = sim::action_at({box}, verbs[run_.random(verbs.size())],
                                     std::chrono::milliseconds(lasting_ms));
  if (fault.verb == sim::Verb::DiskSlow) {
    const std::array syncs_ms{lasting_ms, std::int64_t{3900}, std::int64_t{3000},
                              std::int64_t{1000}};
    fault.amount = syncs_ms[run_.random(syncs_ms.size())];
    slow_box_ = box;
    slow_since_ = run_.world().now();
    if (run_.try_inject(fault))  // the last slow sync may begin as the fault ends
      slow_until_ = run_.world().now() + fault.lasting + std::chrono::milliseconds(fault.amount);
    // It then loses what it leads, and has to win that back with its slow disk.
    if (lasting_ms % 2 == 0)
      run_.try_inject(sim::action_at({box}, sim::Verb::Pause, std::chrono::milliseconds(1500)));
    return;
  }
  if (fault.verb == sim::Verb::Poor)
    fault.quality = {.rate_bits_per_s = 12'000'000,
                     .delay = std::chrono::milliseconds(50 + run_.random(50)),
                     .queue_bytes = 16 << 10};
  const std::size_t peers = fault.verb == sim::Verb::Poor ? boxes - 1 : 1;
  for (std::size_t i = 1; i <= peers; ++i) {
    fault.left = {{box}};
    fault.right = {{static_cast<std::uint16_t>((box + i) % boxes)}};
    run_.try_inject(fault);
    std::swap(fault.left, fault.right);
    run_.try_inject(fault);
  }
}

void ProgressChecker::tick(SimulatedBox& box) {
  if (!enabled_) return;
  const base::Time now = run_.world().now();
  if (now >= handicap_at_) {
    handicap_at_ = base::kNever;
    handicap_a_box();
  }
  const cluster::Layout& layout = run_.groups.layout();
  if (std::exchange(version_, layout.version) != layout.version || layout.change)
    changing_at_ = now;
  if (!layout.spec.boxes.contains(box.name) || box.supervisor().layout().grid == 0 ||
      (layout.change && !layout.change->target.boxes.contains(box.name)))
    outside_at_[box.number] = now;
  for (const auto& [group, plan] : layout.groups) {
    const auto* status = status_of(box.supervisor().reports(), box.number, group);
    if (plan.is_on(box.number) && !(status && status->votes(box.number)))
      joining_at_[box.number] = now;
  }
}

base::Time ProgressChecker::last_fault(cluster::BoxNumber box) const {
  return std::max(run_.world().last_fault({box}), box == slow_box_ ? slow_until_ : base::Time{});
}

bool ProgressChecker::has_only_a_slow_disk(base::Time called) const {
  const auto is_local = [](sim::Verb verb) {
    return verb == sim::Verb::DiskSlow || verb == sim::Verb::Pause;
  };
  const auto is_well = [&](const auto& box) {
    return box.second == slow_box_ || last_fault(box.second) < called - kRecoveryGrace;
  };
  return called < slow_until_ && called >= slow_since_ + kSlowDiskOnset &&
         std::ranges::all_of(run_.scenario.faults, is_local) &&
         std::ranges::all_of(run_.scenario.boxes, is_well);
}

bool ProgressChecker::are_all_healthy(base::Time since,
                                      const std::set<cluster::BoxNumber>& ignored) const {
  for (const auto& [name, box] : run_.scenario.boxes)
    for (const auto& [other_name, other] : run_.scenario.boxes)
      if (!ignored.contains(box) && !ignored.contains(other) &&
          std::max(last_fault(box), run_.world().last_path_fault({box}, {other})) >= since)
        return false;
  return true;
}

std::optional<int> ProgressChecker::unhealthy_minority(cluster::BoxNumber box,
                                                       const cluster::GroupPlan& plan,
                                                       base::Time since) const {
  const sim::Control& world = run_.world();
  int unhealthy = 0;
  for (const cluster::BoxNumber voter : plan.boxes) {
    // The box must reach the leader, which may be any voter.
    if (world.last_path_fault({box}, {voter}) >= since) return std::nullopt;
    if (last_fault(voter) >= since ||
        (joining_at_.contains(voter) && joining_at_.at(voter) >= since))
      ++unhealthy;
    // If the box is no voter, it cannot lead in place of those that are cut off from each other.
    for (const cluster::BoxNumber other : plan.boxes)
      if (!plan.is_on(box) && world.last_path_fault({voter}, {other}) >= since) return std::nullopt;
  }
  return 2 * unhealthy < std::ssize(plan.boxes) ? std::optional(unhealthy) : std::nullopt;
}

void ProgressChecker::returned(SimulatedBox& box, const std::string& agent, base::Time called,
                               const cluster::Result& result) {
  const config::PhysicalId id = run_.id_of(agent);
  if (!enabled_ || !(is_checked_store(run_, id) || run_.kind_of(id).application)) return;
  const base::Time since = called - kRecoveryGrace;
  const cluster::Layout& layout = run_.groups.layout();
  if (outside_at_[box.number] >= since || last_fault(box.number) >= since || !box.serves(agent) ||
      (layout.change && !layout.change->target.agents.contains(agent)))
    return;
  const bool is_changing = changing_at_ >= since;
  const ZoneOutage& outage = *run_.find<ZoneOutage>();
  std::set<cluster::BoxNumber> ignored = outage.dispensable_boxes();
  ignored.erase(box.number);
  if (is_changing && !are_all_healthy(since, ignored)) return;
  int unhealthy = 0;
  for (const auto& [group, plan] : layout.groups) {
    if (plan.agent != agent || is_changing) continue;
    const auto minority = unhealthy_minority(box.number, plan, since);
    if (!minority) return;
    unhealthy += *minority;
  }
  const base::Duration latency = run_.world().now() - called;
  const bool replied = result.outcome == cluster::Outcome::Replied;
  if (!replied || latency > (has_only_a_slow_disk(called) ? kSlowDiskLatencyMax : kLatencyMax))
    run_.fail(fmt::format("despite a healthy majority, a request to {} took {:.0f} ms{}", agent,
                          base::in_ms(latency), replied ? "" : " and failed: " + result.text));
  else if (layout.change && outage.is_active())
    ++run_.coverage.states["request answered during a change despite a lost zone"];
  else if (unhealthy > 0)
    ++run_.coverage.states[kServedDespiteMinority];
  else if (layout.move)
    ++run_.coverage.states[kServedDuringChange];
}

std::string ProgressChecker::describe() const {
  if (!run_.scenario.checks_progress) return {};
  return "checked: a store with a healthy majority answers every request within 3 s\n";
}

}  // namespace ovid::service_sim
