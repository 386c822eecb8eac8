#pragma once

// The live objects of an exploration: an agent with its timers and saved values, and the invariants
// that watch all agents. Neither can be copied, so a state is restored by replaying its inputs.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/describe.hpp"
#include "replication/cluster/machine/instance.hpp"
#include "verify/explore/application/application_process.hpp"
#include "verify/explore/deadlines.hpp"
#include "verify/explore/schedule.hpp"

namespace ovid::explore {

/// A pending timer. An application also has one for each message and attempt that can be next.
struct Timer {
  std::string name;  ///< unique within its agent and, unlike `id`, free of history
  agent::TimerId id;
  base::Duration earliest{};
  base::Duration latest{};
  base::Duration due{};  ///< a random time from `earliest` to `latest`
  bool may_fire = true;  ///< see Model::orders_timers and entities::TimerOrder
  Action action = Action::Timer;
  base::Duration set_at{};  ///< unless the agent is an application
};

/// The record of one step of an agent: its event and its effects.
struct Performed {
  Index agent = 0;
  agent::Event event{};
  cluster::Step step{};
  std::shared_ptr<const void> saved{};  ///< owns what a Start refers to
  bool stops = false;                   ///< The agent crashed permanently, with no event.
  /// The state of an application, which is valid until its process takes another step.
  const entities::ApplicationState* application = nullptr;

  /// Returns whether the step threw, violated the agent contract, or crashed during the start.
  bool failed() const;
};

class Process {
 public:
  /// Variants differ only in their values of Start::incarnation.
  Process(const Model& model, Index agent, std::uint64_t seed, std::uint64_t variant = 0);
  Process(const Process&) = delete;

  /// Starts or restarts the agent from what it has saved.
  Performed start(base::Duration now, cluster::Chooser& chooser);
  /// Runs one step. The result refers to the same memory as the event's views.
  Performed run(const agent::Event& event, base::Duration now, cluster::Chooser& chooser);
  /// Crashes the agent permanently.
  Performed stop();

  /// Returns null unless the agent is an application.
  const ApplicationProcess* application() const { return application_ ? &*application_ : nullptr; }
  // These four are only for an application.
  Performed upgrade(base::Duration now, cluster::Chooser& chooser);
  /// See ApplicationProcess::load(). Without `lists_timers`, only checks may use the process.
  void load(entities::ApplicationState state, bool is_old, bool lists_timers);
  std::unique_ptr<Process> copy() const;
  void trace_to(std::vector<observe::AgentEvent>& events) { application_.value().trace = &events; }

  /// Returns null for an application, before the start, after a failed start, and after stop().
  const agent::Agent* agent() const { return instance_.agent(); }
  const agent::Describing& describing() const;
  std::uint64_t starts() const { return starts_; }
  std::uint64_t steps() const { return steps_; }
  /// Returns the pending timers, in an order that equal states share.
  const std::vector<Timer>& timers() const { return timers_; }
  /// Returns bytes that are equal only for processes of one agent that will behave alike, or
  /// nullopt if the agent cannot be compared.
  std::optional<std::string> comparable_state(bool keeps_time) const;

 private:
  void perform(const cluster::Step& step, base::Duration now);
  void name_timers(base::Duration now);
  Performed run_application(const agent::Event& event, base::Duration now,
                            cluster::Chooser& chooser);
  void list_moves();
  void order_timers(const std::vector<Timer>& former, base::Duration now);

  const Model& model_;
  const Index index_;
  const std::uint64_t seed_;
  const std::uint64_t variant_;
  cluster::Instance instance_;
  std::optional<ApplicationProcess> application_;  // runs instead of the instance
  cluster::Image disk_;
  std::vector<Timer> timers_;
  std::optional<Deadlines> deadlines_;  // if the model orders timers
  std::uint64_t starts_ = 0;
  std::uint64_t steps_ = 0;
  bool has_stopped_ = false;
};

/// The C++ invariant checkers of all kinds of agents, for one schedule.
class Invariants {
 public:
  explicit Invariants(const Model& model);

  bool empty() const { return by_type_.empty(); }
  /// Returns whether a checker is an agent::Inspector. If so, show() must precede each observe().
  bool inspect() const { return !inspectors_.empty(); }
  /// Gives the inspectors one process for each agent, or null for an agent that has not started.
  void show(const std::vector<const Process*>& processes);
  /// observe() and finish() return the first violation, if any.
  std::optional<std::string> observe(const Performed& performed);
  std::optional<std::string> finish(FinalChecks which = FinalChecks::All);

  /// Gives the checks the state of an application whose last step they have not observed.
  void show_application(Index agent, const entities::ApplicationState& state);
  /// Returns the name of one of the selected final checks of an application that would fail now.
  std::optional<std::string> failing_final_check(Index agent, FinalChecks which);

  /// Returns whether a verdict may depend on the earlier states of this schedule.
  bool have_memory() const;
  bool in_bounds() const;
  Properties leads_to() const;
  /// Evaluates all checks for display. No step may follow, because final checks may change state.
  std::vector<CheckStatus> statuses() const;
  std::optional<std::string> comparable_state() const;
  /// Returns the checker of the agent's kind, or null if there is none.
  agent::Promises* of(Index agent) const { return by_agent_[agent]; }

 private:
  /// Returns null if the checker has no conditions, or inspects agents that have yet to start.
  const agent::SearchConditions* conditions_of(const agent::Promises* promises) const;
  void note_sometimes(const agent::Promises* promises) const;

  const Model& model_;
  std::map<std::string, std::unique_ptr<agent::Promises>> by_type_;
  std::vector<agent::Promises*> by_agent_;
  std::vector<agent::Inspector*> inspectors_;
  std::map<const agent::Promises*, agent::SearchConditions*> conditions_;  // only for lookups
  bool have_all_started_ = true;
};

}  // namespace ovid::explore
