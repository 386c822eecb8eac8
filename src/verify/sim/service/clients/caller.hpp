#pragma once

// Simulated clients that call agents through the sessions of the ZeroMQ gateway, or of the HTTP
// gateway that an application has, with the requests of AgentKind::calls.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/story.hpp"
#include "analysis/history/recorder.hpp"
#include "verify/sim/service/clients/call_plan.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

/// Whether the agent is a key-value store that only simulated clients write to.
bool is_checked_store(const Run& run, config::PhysicalId agent);

/// Gives every box a client for each agent that takes calls, and checks that the calls to key-value
/// stores are linearizable. Most calls to an application get an idempotency key, and those that
/// fail, and a few others, are repeated at any box.
class Callers final : public Plugin {
 public:
  explicit Callers(ServiceRun& run);

  void started(SimulatedBox& box) override;
  void finish() override;
  std::string describe() const override;

  history::Recorder history;     ///< its keys are "KEY of AGENT"
  std::int64_t moment = 0;       ///< the clock of the history: counts invocations and results
  std::int64_t restored_at = 0;  ///< when a restore last replaced the data of a store

 private:
  class Caller;
  /// The caller of an agent other than a store. It outlives the processes of its box, so that its
  /// requests do not depend on the faults.
  struct Planned {
    std::vector<CallSlot> slots{};
    std::size_t passed = 0;                         // of them
    std::size_t requests = 0;                       // taken from the workload
    std::optional<app::WorkloadContext> context{};  // which the workload may refer to
    std::optional<app::TerminalWorkload> workload{};
  };
  struct Retry {
    std::string request;
    int further = 0;  // the retries that may follow it
  };
  /// The callers of all boxes share one story, and make one of its calls at a time.
  struct SharedStory {
    std::shared_ptr<const entities::Story> story{};
    entities::Story::Progress progress{};
    bool is_waiting = false;  // for the result of the call at that position
  };

  ServiceRun& run_;
  std::map<std::string, SharedStory> stories_;        // by agent
  std::map<std::string, std::deque<Retry>> retries_;  // by agent
  std::map<std::string, std::uint64_t> calls_made_;   // by agent, without retries
  std::map<std::pair<cluster::BoxNumber, config::PhysicalId>, Planned> planned_;
  std::map<std::string, std::vector<std::string>> final_reads_;  // by store: of keys used only once
};

}  // namespace ovid::service_sim
