#pragma once

// Runs the relays of applications, and stands in for their task workers. The first attempt that
// reaches the outside world gets the result of Application::fake, and all later ones with that id
// get the same. Until the faults end, an attempt may fail before or after that, hang, or answer
// after its timeout, when the next one is already running.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "entities/task_runner.hpp"
#include "harness/service_run.hpp"

namespace ovid::harness {

class FakeTasks final : public Plugin {
 public:
  explicit FakeTasks(ServiceRun& run);

  /// Must follow the plugins that choose the kinds of a box.
  void configure(cluster::Settings& settings) override;
  void started(SimulatedBox& box) override { processes_[box.name].box = &box; }
  void turn_ends(SimulatedBox& box) override;

  /// Returns null if no attempt of the task has reached the outside world.
  const entities::TaskResult* result_of(const std::string& agent, const std::string& id) const;

  std::function<void(SimulatedBox&, const std::string& agent, const entities::TaskAttempt&)>
      on_attempt{};

 private:
  class Runner;
  struct Process {
    SimulatedBox* box = nullptr;
    std::multimap<base::Time, std::function<void()>> answers{};
  };

  ServiceRun& run_;
  const app::RandomBelow random_;
  const std::uint64_t fault_odds_;            // for each attempt
  std::map<std::string, Process> processes_;  // the latest of each box
  std::map<std::pair<std::string, std::string>, entities::TaskResult> results_;  // by agent and id
};

}  // namespace ovid::harness
