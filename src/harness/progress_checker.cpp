#include "harness/progress_checker.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "harness/caller.hpp"

namespace ovid::harness {
namespace {

constexpr const char* kServedDespiteMinority = "request answered despite an unhealthy minority";
/// After a fault, boxes have this long to reconnect and catch up.
constexpr base::Duration kRecoveryGrace = std::chrono::seconds(4);

}  // namespace

ProgressChecker::ProgressChecker(ServiceRun& run) : run_(run) {
  if (run.scenario.checks_progress) run.coverage.states[kServedDespiteMinority];
}

void ProgressChecker::tick(SimulatedBox& box) {
  if (!run_.scenario.checks_progress) return;
  const base::Time now = run_.world().now();
  const cluster::Layout& layout = run_.groups.layout();
  if (std::exchange(version_, layout.version) != layout.version || layout.change)
    changing_at_ = now;
  for (const auto& [group, plan] : layout.groups) {
    const auto* status = status_of(box.supervisor().reports(), box.number, group);
    if (plan.is_on(box.number) && !(status && status->votes(box.number)))
      joining_at_[box.number] = now;
  }
}

std::optional<int> ProgressChecker::unhealthy_minority(cluster::BoxNumber box,
                                                       const cluster::GroupPlan& plan,
                                                       base::Time since) const {
  const sim::Control& world = run_.world();
  int unhealthy = 0;
  for (const cluster::BoxNumber voter : plan.boxes) {
    // The box must reach the leader, which may be any voter.
    if (world.last_path_fault({box}, {voter}) >= since) return std::nullopt;
    if (world.last_fault({voter}) >= since ||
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
  if (!run_.scenario.checks_progress || !is_checked_store(run_, run_.id_of(agent))) return;
  const base::Time since = called - kRecoveryGrace;
  if (changing_at_ >= since || run_.world().last_fault({box.number}) >= since || !box.serves(agent))
    return;
  int unhealthy = 0;
  for (const auto& [group, plan] : run_.groups.layout().groups) {
    if (plan.agent != agent) continue;
    const auto minority = unhealthy_minority(box.number, plan, since);
    if (!minority) return;
    unhealthy += *minority;
  }
  if (result.outcome != cluster::Outcome::Replied)
    run_.fail(fmt::format("a request to {} failed after {:.0f} ms despite a healthy majority: {}",
                          agent, base::in_ms(run_.world().now() - called), result.text));
  else if (unhealthy > 0)
    ++run_.coverage.states[kServedDespiteMinority];
}

std::string ProgressChecker::describe() const {
  if (!run_.scenario.checks_progress) return {};
  return "checked: a store with a healthy majority answers every request within 3 s\n";
}

}  // namespace ovid::harness
