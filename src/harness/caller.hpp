#pragma once

// Simulated clients that call agents through the sessions of the ZeroMQ gateway, with the requests
// of AgentKind::calls.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "analysis/history/recorder.hpp"
#include "harness/service_run.hpp"

namespace ovid::harness {

/// Whether the agent is a key-value store that only simulated clients write to.
bool is_checked_store(const Run& run, config::PhysicalId agent);

/// Gives every box a client for each agent that takes calls, and checks that the calls to key-value
/// stores are linearizable.
class Callers final : public Plugin {
 public:
  explicit Callers(ServiceRun& run) : run_(run) {}

  void started(SimulatedBox& box) override;
  void finish() override;

  history::Recorder history;     ///< its keys are "KEY of AGENT"
  std::int64_t moment = 0;       ///< the clock of the history: counts invocations and results
  std::int64_t restored_at = 0;  ///< when a restore last replaced the data of a store

 private:
  class Caller;

  ServiceRun& run_;
  std::map<std::string, std::vector<std::string>> final_reads_;  // by store: of keys used only once
};

}  // namespace ovid::harness
