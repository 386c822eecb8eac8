#pragma once

// The live objects of an exploration: an agent with its timers and saved values, and the invariants
// that watch all agents. Neither can be copied, so a state is restored by repeating its inputs.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/machine/instance.hpp"
#include "explore/deadlines.hpp"
#include "explore/model.hpp"
#include "ovid/agent/describe.hpp"

namespace ovid::explore {

struct Timer {
  std::string name;  ///< unique within its agent; unlike `id`, it does not depend on the past
  agent::TimerId id;
  base::Duration earliest{};
  base::Duration latest{};
  base::Duration due{};  ///< drawn between the two
  bool may_fire = true;  ///< see Model::orders_timers
};

/// A step of an agent.
struct Performed {
  Index agent = 0;
  agent::Event event{};
  cluster::Step step{};
  std::shared_ptr<const void> saved{};  ///< owns what a Start refers to
  bool stops = false;                   ///< instead of an event, the agent has crashed for good

  /// An exception, a breach of the contract, or a crash during the start.
  bool failed() const;
};

class Process {
 public:
  /// Variants differ only in their values of Start::incarnation.
  Process(const Model& model, Index agent, std::uint64_t seed, std::uint64_t variant = 0);
  Process(const Process&) = delete;

  /// Starts or restarts the agent from what it has saved.
  Performed start(base::Duration now, cluster::Chooser& chooser);
  /// The result borrows what the event borrows.
  Performed run(const agent::Event& event, base::Duration now, cluster::Chooser& chooser);
  /// Ends the agent for good.
  Performed stop();

  /// Null before the start, after one that has failed, and after stop().
  const agent::Agent* agent() const { return instance_.agent(); }
  const agent::Describing& describing() const;
  std::uint64_t starts() const { return starts_; }
  std::uint64_t steps() const { return steps_; }
  /// Sorted by name.
  const std::vector<Timer>& timers() const { return timers_; }
  /// Equal for processes of one agent that will behave alike; nullopt if that is unknown.
  std::optional<std::string> comparable_state() const;

 private:
  void perform(const cluster::Step& step, base::Duration now);
  void name_timers(base::Duration now);

  const Model& model_;
  const Index index_;
  const std::uint64_t seed_;
  const std::uint64_t variant_;
  cluster::Instance instance_;
  cluster::Image disk_;
  std::vector<Timer> timers_;
  std::optional<Deadlines> deadlines_;  // if the model orders timers
  std::uint64_t starts_ = 0;
  std::uint64_t steps_ = 0;
  bool has_stopped_ = false;
};

/// The agent::Promises of all kinds, for one schedule.
class Invariants {
 public:
  explicit Invariants(const Model& model);

  bool empty() const { return by_type_.empty(); }
  /// Whether one is an agent::Inspector. Then show() must precede each observe().
  bool inspect() const { return !inspectors_.empty(); }
  /// By agent; null before its start.
  void show(const std::vector<const Process*>& processes);
  /// These return the first violation.
  std::optional<std::string> observe(const Performed& performed);
  std::optional<std::string> finish(FinalChecks which = FinalChecks::All);

  bool in_bounds() const;
  Properties leads_to() const;
  /// No step may follow.
  std::vector<CheckStatus> statuses() const;
  std::optional<std::string> comparable_state() const;
  /// Null if the agent's kind has none.
  agent::Promises* of(Index agent) const { return by_agent_[agent]; }

 private:
  /// Null if it has none, or reads agents that have yet to start.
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
