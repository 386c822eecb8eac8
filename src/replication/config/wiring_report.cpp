#include "replication/config/wiring_report.hpp"

namespace ovid::config {
namespace {

/// In a service file, a store replies to the virtual id that equals the port of the request.
void check_direct_store(WiringReport& report, const Target& store) {
  report.expect_reply_route(1, store, store.port, {report.id, 1}, [](int) { return true; });
  for (const auto& [other, plan] : report.grid.agents)
    if (other < report.id && plan.protocol == report.plan.protocol &&
        std::ranges::count(targets_of(plan, 1), store) > 0)
      report.add(1,
                 fmt::format("agent {} also uses port {} of agent {}", plan.name, store.port,
                             report.name(store.agent)),
                 "a different port for each terminal");
}

}  // namespace

std::vector<WiringError> check_terminal(const Configuration& grid, PhysicalId id) {
  WiringReport report{grid, id};
  // Only the first terminal of a box gets input, so the others need no replies.
  for (const auto& [other, plan] : grid.agents)
    if (!grid.is_service() && other < id && plan.box == report.plan.box &&
        plan.protocol == report.plan.protocol)
      return {};
  for (const Target& client : targets_of(report.plan, 1)) {
    if (grid.is_service() && report.at(client).protocol == kStoreProtocol)
      check_direct_store(report, client);
    if (report.at(client).protocol != kStoreClientProtocol) continue;
    report.expect(1, client, kStoreClientProtocol, kTerminalPort);
    report.expect_reply_route(1, client, 1, {id, 1}, [](int) { return true; });
  }
  return report.errors;
}

}  // namespace ovid::config
