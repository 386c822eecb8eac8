#pragma once

// Runs the relays of applications, and stands in for their task workers. The first attempt that
// reaches the outside world gets the result of Application::fake, and all later ones with that id
// get the same. Until the faults end, an attempt may take seconds, hang, or answer after its
// timeout. It may also fail or be interrupted, and a task with limits may give up, each before or
// after the fake has run.
//
// A fake may ask for a delay. If it fails in another way, or its result cannot be stored, so does
// the run, unless the text ends with kExpectedException.
//
// A task that uses fakes of outside services runs its own body in each attempt instead. The states
// of those fakes belong to the run, and so survive crashes and restores. A failure may cut the body
// off after any call, or delay the whole body until the task has ended.

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "agents/entities/task_runner.hpp"
#include "verify/sim/service/faults/faked_task.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class FakeTasks final : public Plugin {
 public:
  /// An attempt that its box has yet to get an answer for.
  struct Running {
    std::string agent;
    FakedAttempt* attempt;
    entities::TaskResult result;
    entities::TaskRunner::OnResult on_result;
  };
  using Answers = std::multimap<base::Time, Running>;

  explicit FakeTasks(ServiceRun& run);

  /// Must follow the plugins that choose the kinds of a box.
  void configure(cluster::Settings& settings) override;
  void started(SimulatedBox& box) override { processes_[box.name].box = &box; }
  void tick(SimulatedBox& box) override;
  void turn_ends(SimulatedBox& box) override;

  const entities::FakeStates& fakes_of(const std::string& agent) { return fakes_[agent]; }
  /// Returns whether a task has ended, and the body of one of its attempts has yet to run.
  bool has_late_attempt(const std::string& agent) const;

  /// Returns null if no attempt of the task has begun.
  const FakedTask* find(const std::string& agent, const std::string& id) const;
  /// Returns the attempts of a box's latest process, by the time of their answers.
  const Answers& running_on(const std::string& box) const { return processes_.at(box).answers; }
  /// Returns when that process has last had an attempt that was running and had not timed out.
  std::optional<base::Time> last_busy(const std::string& box) const;

  /// This is called before the attempt is recorded.
  std::function<void(SimulatedBox&, const std::string& agent, const entities::TaskAttempt&)>
      on_attempt{};
  std::function<void(SimulatedBox&, const std::string& agent, const FakedAttempt&)> on_answer{};
  /// This gets what the fake or the body of a task has really returned or raised.
  std::function<void(const std::string& agent, const std::string& task,
                     const entities::TaskResult&)>
      on_end{};
  std::function<void(const std::string& agent, std::span<const entities::OutsideCall>)> on_calls{};
  /// This must return when the task with an id has ended or was cancelled, if it has.
  std::function<std::optional<base::Time>(const std::string& agent, const std::string& id)>
      end_of{};

 private:
  class Runner;
  enum class Body : std::uint8_t { Whole, CutOff, Late };
  struct LateAttempt {
    std::string agent;
    std::shared_ptr<entities::Application> application;
    entities::TaskAttempt attempt;
    base::Duration delay;  ///< after the end of its task, unless the planned run ends before
  };
  struct Process {
    SimulatedBox* box = nullptr;
    Answers answers{};
    std::optional<base::Time> answered{};
  };

  /// Runs the body of a task against the agent's fakes, and returns its result.
  entities::TaskResult run_body(const std::string& agent, entities::Application& application,
                                const entities::TaskAttempt& attempt, Body body);

  ServiceRun& run_;
  const app::RandomBelow random_;
  const std::uint64_t fault_odds_;                                  // for each attempt
  const std::uint64_t long_odds_;                                   // the same
  std::map<std::string, Process> processes_;                        // the latest of each box
  std::map<std::pair<std::string, std::string>, FakedTask> tasks_;  // by agent and id
  std::set<std::string> have_given_up_;                             // names of tasks
  std::map<std::string, entities::FakeStates> fakes_;               // by agent
  std::list<LateAttempt> late_;
};

}  // namespace ovid::service_sim
