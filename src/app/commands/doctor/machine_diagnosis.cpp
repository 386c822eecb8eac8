#include "app/commands/doctor/machine_diagnosis.hpp"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "platform/os/resources.hpp"

namespace ovid::app {
namespace {

/// Time synchronisation changes a clock's rate by 500 parts in a million at most (adjtimex(2)).
constexpr double kRateErrorMax = 0.001;

std::optional<Finding> check_descriptors(const Examination& all) {
  const int needed = descriptors_needed(all.plan.mesh.nodes);
  if (all.descriptors_max >= needed) return std::nullopt;
  return Finding{
      "descriptor_limit",
      {},
      fmt::format("A node of this grid needs {} file descriptors, but the hard limit is {}.",
                  needed, all.descriptors_max),
      fmt::format("raise the limit as root before starting nodes: ulimit -n {}", needed)};
}

std::optional<Finding> check_ephemeral(const Examination& all) {
  const net::MeshConfig& mesh = all.plan.mesh;
  const auto part =
      ephemeral_part({mesh.base_port, mesh.base_port + mesh.nodes - 1}, all.surroundings);
  if (!part || all.plan.ephemeral_ok) return std::nullopt;
  return Finding{
      "ephemeral_ports",
      {},
      fmt::format("Ports {}..{} are in the ephemeral range ({}..{}), so any outgoing connection "
                  "can take them.",
                  part->first, part->last, all.surroundings.ephemeral.first,
                  all.surroundings.ephemeral.last),
      "start all nodes with a lower --base-port, or " + how_to_reserve(*part, all.surroundings)};
}

std::optional<Finding> check_clock(const Examination& all) {
  if (std::abs(all.clock_rate - 1) <= kRateErrorMax) return std::nullopt;
  return Finding{
      "clock_rate",
      {},
      fmt::format("The system clock runs {:.1f} % too {}, which skews timeouts.",
                  100 * std::abs(all.clock_rate - 1), all.clock_rate > 1 ? "fast" : "slow"),
      "as root: adjtimex --tick 10000 --frequency 0"};
}

std::optional<Finding> check_processors(const Examination& all) {
  const auto here = std::count_if(all.ports.begin(), all.ports.end(),
                                  [](const MeshPort& port) { return port.holder.has_value(); });
  if (here <= all.processors || !all.sessions_first) return std::nullopt;
  return Finding{"processors",
                 {},
                 fmt::format("{} nodes share {} processors, and autogroup scheduling is on "
                             "(sched(7)): a busy program in another session can delay them.",
                             here, all.processors),
                 "",
                 false};
}

}  // namespace

std::vector<Finding> diagnose_machine(const Examination& examination) {
  std::vector<Finding> findings;
  if (std::none_of(examination.ports.begin(), examination.ports.end(),
                   [](const MeshPort& port) { return port.here; }))
    return findings;
  for (const auto check : {check_descriptors, check_ephemeral, check_clock, check_processors})
    if (auto finding = check(examination)) findings.push_back(std::move(*finding));
  return findings;
}

}  // namespace ovid::app
