#pragma once

// The meters of a box's applications, which its gateways and its operator channel share.

#include <map>
#include <string>

#include "agents/entities/call_meter.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "runtime/workers/box_workers.hpp"

namespace ovid::app {

/// It is used on the loop's thread, and borrows its arguments.
class CallMeters {
 public:
  CallMeters(const AgentKinds& kinds, const cluster::Supervisor& supervisor)
      : kinds_(kinds), supervisor_(supervisor) {}

  /// Returns null unless the agent is an application. A meter lives as long as this object.
  entities::CallMeter* find(const std::string& agent);
  /// Returns the figures of the applications in the layout, by agent.
  std::map<std::string, entities::ApplicationFigures> figures(const workers::BoxWorkers& workers);

 private:
  const AgentKinds& kinds_;
  const cluster::Supervisor& supervisor_;
  std::map<std::string, std::map<std::string, entities::CallMeter>> meters_;  // by agent and type
};

}  // namespace ovid::app
