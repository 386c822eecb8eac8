#pragma once

// What the explorer needs from a language binding, whose invariants read the agents' objects
// instead of their events.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/explore.hpp"

namespace ovid::explore {

class Model;
struct Performed;

/// Sentences, each with the names of the agents to which it applies, if any.
using Reasons = std::map<std::string, std::set<std::string>>;

/// The leads-to checks in one state.
using Properties = std::map<std::string, agent::LeadsTo>;

/// What the checks say of a state.
struct Judgement {
  std::uint32_t memory = 0;  ///< numbers the states of the checks themselves; 0 is the first
  bool in_bounds = true;
  bool violated = false;
};

/// Selects final checks by what they say of further calls; see agent::SearchConditions.
enum class FinalChecks : std::uint8_t { All, ForbiddingCalls, Undeclared };

/// A second base class of Promises whose final checks may differ in that.
class MixedChecks {
 public:
  virtual ~MixedChecks() = default;
  /// Drops the final checks that say something else.
  virtual void keep_only(std::optional<bool> allows_further_calls) = 0;
};

/// A second base class of an app::KindLoader.
class Language {
 public:
  virtual ~Language() = default;

  /// Like fork(2).
  virtual int fork_process() = 0;
  /// By name, whether each `sometimes` check has held in this process.
  virtual std::map<std::string, bool> sometimes() = 0;

  // For an exhaustive search.
  /// Forgets any earlier search, and turns searching on.
  virtual void begin_search(const Model& model) = 0;
  /// While it is on, AgentKind::promises leaves the language's checks to judge().
  virtual void set_searching(bool on) = 0;
  virtual bool has_checks() const = 0;
  virtual bool has_final_checks() const = 0;
  virtual bool hosts(const agent::Agent& agent) const = 0;
  /// Nullopt for an agent of another language, or one that cannot be compared.
  virtual std::optional<std::string> state_of(const agent::Agent& agent) = 0;
  /// Gives the next number, from 0, to an agent's state. The agent may be null; it stays alive and
  /// unchanged if has_checks().
  virtual void add_state(const agent::Agent* agent) = 0;
  /// Runs the invariants on these states, one for each agent. `call` is the step if it has received
  /// or answered a call, and otherwise null.
  virtual Judgement judge(std::uint32_t memory, std::span<const std::uint32_t> states,
                          const Performed* call) = 0;
  virtual bool holds_at_end(std::uint32_t memory, std::span<const std::uint32_t> states) = 0;
  virtual Properties leads_to(std::uint32_t memory, std::span<const std::uint32_t> states) = 0;
  /// Why the search has missed states, such as a sampled random choice.
  virtual Reasons omissions() = 0;
  /// Why state_of() has failed.
  virtual Reasons remarks() = 0;
};

}  // namespace ovid::explore
