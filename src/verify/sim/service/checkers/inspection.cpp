#include "verify/sim/service/checkers/inspection.hpp"

#include <fmt/format.h>

namespace ovid::service_sim {

void Inspection::add(agent::Promises* invariants) {
  if (auto* inspector = dynamic_cast<agent::Inspector*>(invariants))
    inspectors_.push_back(inspector);
}

void Inspection::follow(const cluster::Machine& machine, const cluster::Input& input) {
  const cluster::Wiring& wiring = machine.wiring();
  const auto& state = machine.state();
  Copy& copy = copies_[wiring.group];
  if (state.steps <= copy.steps[state.life]) return;
  copy.steps[state.life] = state.steps;
  if (!copy.instance)
    copy.instance.emplace(wiring.plan, wiring.find_kind(wiring.agent.type),
                          [](std::string_view) {});
  if (std::holds_alternative<cluster::Boot>(input))
    copy.life = state.life;
  else if (copy.life != state.life || !copy.instance->warm())
    return;
  copy.instance->set_served_slots(wiring.served_slots);
  copy.instance->run(input, state.timestamp.time, nullptr, state.steps);
  const cluster::GroupPlan& plan = wiring.plan;
  shown_[plan.shard == 1 ? plan.agent : fmt::format("{}/shard{}", plan.agent, plan.shard)] =
      copy.instance->agent();
  for (agent::Inspector* each : inspectors_) each->show(shown_);
}

std::optional<std::string> Inspection::check() {
  for (agent::Inspector* each : inspectors_) {
    each->check();
    if (each->violation()) return each->violation();
  }
  return std::nullopt;
}

}  // namespace ovid::service_sim
