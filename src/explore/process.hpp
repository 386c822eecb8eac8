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
#include "explore/model.hpp"
#include "ovid/agent/describe.hpp"

namespace ovid::explore {

struct Timer {
  std::string name;  ///< unique within its agent; unlike `id`, it does not depend on the past
  agent::TimerId id;
  base::Duration earliest{};
  base::Duration latest{};
  base::Duration due{};  ///< drawn between the two
};

/// A step of an agent.
struct Performed {
  Index agent = 0;
  agent::Event event{};
  cluster::Step step{};
  std::shared_ptr<const void> saved{};  ///< owns what a Start refers to

  /// An exception, a breach of the contract, or a crash during the start.
  bool failed() const;
};

class Process {
 public:
  /// Variants differ only in their values of Start::incarnation.
  Process(const Model& model, Index agent, std::uint64_t seed, std::uint64_t variant = 0);
  Process(const Process&) = delete;

  /// Starts or restarts the agent from what it has saved.
  Performed start(base::Duration now);
  /// The result borrows what the event borrows.
  Performed run(const agent::Event& event, base::Duration now);

  /// Null before the start, and after one that has failed.
  const agent::Agent* agent() const { return instance_.agent(); }
  const agent::Describing& describing() const;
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
  std::uint64_t starts_ = 0;
};

/// The agent::Promises of all kinds, for one schedule.
class Invariants {
 public:
  explicit Invariants(const Model& model);

  bool empty() const { return by_type_.empty(); }
  /// These return the first violation.
  std::optional<std::string> observe(const Performed& performed);
  std::optional<std::string> finish(FinalChecks which = FinalChecks::All);

  bool in_bounds() const;
  Properties leads_to() const;
  std::optional<std::string> comparable_state() const;
  /// Null if the agent's kind has none.
  agent::Promises* of(Index agent) const { return by_agent_[agent]; }

 private:
  const Model& model_;
  std::map<std::string, std::unique_ptr<agent::Promises>> by_type_;
  std::vector<agent::Promises*> by_agent_;
};

}  // namespace ovid::explore
