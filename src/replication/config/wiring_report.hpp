#pragma once

// Collects the errors that an AgentType::check_wiring of a built-in type finds.

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "ovid/config/agent_type.hpp"
#include "replication/config/topology.hpp"

namespace ovid::config {

/// Of a store client; it takes replies at any other.
inline constexpr int kTerminalPort = 1;

/// The errors of one agent.
struct WiringReport {
  const Configuration& grid;
  const PhysicalId id;
  const AgentPlan& plan = grid.agents.at(id);
  std::vector<WiringError> errors{};

  std::int64_t my_id() const { return plan.attributes.number("myid"); }
  const AgentPlan& at(const Target& target) const { return grid.agents.at(target.agent); }
  std::string name(PhysicalId agent) const { return agent_name(grid, agent); }
  bool is_built_in(const Target& target) const { return !at(target).protocol.empty(); }

  void add(std::int64_t route, std::string problem, std::string expected) {
    errors.push_back({fmt::format("routes.{}", route), std::move(problem), std::move(expected)});
  }

  /// Whether the target speaks the protocol. A wrong port is an error, and so is a route
  /// that leads only to other built-in types.
  bool expect(std::int64_t route, const Target& target, const char* protocol, int port) {
    const bool speaks = at(target).protocol == protocol;
    const auto may_speak = [&](const Target& each) {
      return !is_built_in(each) || at(each).protocol == protocol;
    };
    if (std::ranges::none_of(targets_of(plan, route), may_speak))
      add(route, fmt::format("agent {} has type {}", name(target.agent), at(target).type),
          protocol);
    if (speaks && target.port != port)
      add(route, fmt::format("wrong port {} of agent {}", target.port, name(target.agent)),
          std::to_string(port));
    return speaks;
  }

  /// Replies to what is sent on `route` need the virtual id `back` of `server` to lead to `to`.
  void expect_reply_route(std::int64_t route, const Target& server, std::int64_t back, Target to,
                          const std::function<bool(int port)>& accepts) {
    for (const Target& each : targets_of(at(server), back))
      if (each.agent == to.agent ? accepts(each.port) : !is_built_in(each)) return;
    add(route, fmt::format("agent {} has no route for its replies", name(server.agent)),
        grid.is_service()
            ? fmt::format(R"({} = "{}:{}" in its routes)", back, name(to.agent), to.port)
            : fmt::format(R"("{}": {{"{}": {}}} in its routes)", back, name(to.agent), to.port));
  }

  /// Two clients with one id would take each other's replies.
  void expect_unique_id(const Target& server) {
    for (const Target& each : targets_of(at(server), my_id()))
      if (each.agent != id && at(each).protocol == plan.protocol)
        errors.push_back({"attrs.myid",
                          fmt::format("agent {} also uses {} for agent {}", name(server.agent),
                                      my_id(), name(each.agent)),
                          "a different id for each client"});
  }
};

std::vector<WiringError> check_terminal(const Configuration& grid, PhysicalId id);

}  // namespace ovid::config
