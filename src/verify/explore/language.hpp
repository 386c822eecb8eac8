#pragma once

// What the explorer needs from a language binding, whose invariants read the agents' objects
// instead of their events.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/agent.hpp"
#include "ovid/agent/explore.hpp"

namespace ovid::entities {
class ApplicationState;
}

namespace ovid::explore {

class Model;
class Process;
struct Performed;

/// Maps each reason, a sentence for the report, to the agents to which it applies, if any.
using Reasons = std::map<std::string, std::set<std::string>>;

/// The values of all leads-to properties in one state, by name.
using Properties = std::map<std::string, agent::LeadsTo>;

/// The result of running a language's checks on one state.
struct Judgement {
  std::uint32_t memory = 0;  ///< the id of the checks' own next state; 0 is the initial one
  bool in_bounds = true;
  bool violated = false;
};

/// Selects final checks by their value of agent::SearchConditions::allows_further_calls().
enum class FinalChecks : std::uint8_t {
  All,
  ForbiddingCalls,
  Undeclared,
  UndeclaredWithWorkloads,  ///< Only the workloads that a user has written make further calls.
};

/// The status of one check in one state, for display.
struct CheckStatus {
  std::string kind;
  std::string name;
  std::string status;

  bool operator==(const CheckStatus&) const = default;
};

/// A field of an agent, reduced to what the novelty of a state (novelty.hpp) depends on.
struct Field {
  enum class Kind : std::uint8_t { Symbol, Number, List };
  std::uint64_t name = 0;  ///< its base::text_hash
  Kind kind = Kind::Symbol;
  std::int64_t value = 0;              ///< a hash, the number, or the length
  std::vector<std::uint64_t> items{};  ///< hashes of the first kFieldItemsMax
  /// Identifies the entry of a collection to which the field belongs, such as one slot of a log,
  /// and is 0 for all other fields. The name does not depend on the entry's key.
  std::uint64_t entry = 0;
};
inline constexpr std::size_t kFieldItemsMax = 16;
/// Returns whether the string is short and has no digits, such as "leader". Others count as data.
bool is_word(std::string_view text);
/// Hashes a word. All data shares one hash.
std::int64_t symbol_of(std::string_view text);

/// A second base class of an invariant checker that combines several checks of a language.
class MixedChecks {
 public:
  virtual ~MixedChecks() = default;
  /// Announces that the agent has crashed permanently.
  virtual void remove_agent(std::uint16_t agent) = 0;
  /// Runs the checks after a step of an application.
  virtual void application_stepped(std::uint16_t agent,
                                   const entities::ApplicationState& state) = 0;
  /// Like application_stepped(), but runs no check.
  virtual void show_application(std::uint16_t agent, const entities::ApplicationState& state) = 0;
  /// Evaluates all checks for display. No step may follow.
  virtual std::vector<CheckStatus> statuses() = 0;
  /// Drops the final checks whose setting for further calls differs from this one.
  virtual void keep_only(std::optional<bool> allows_further_calls) = 0;
  /// Returns whether the checks have kept something of an earlier state.
  virtual bool has_memory() const { return false; }
  /// Returns whether the checkers of several kinds run the same checks.
  virtual bool is_shared_by_kinds() const { return true; }
};

/// A second base class of an app::KindLoader, or see application/application_checks.hpp.
class Language {
 public:
  virtual ~Language() = default;

  /// From now on, tells Model::note_sometimes when each `sometimes` check first holds.
  virtual void watch_sometimes(const Model& model) = 0;
  /// Reads the agent's fields, or returns false for an agent of another language.
  virtual bool read_fields(const agent::Agent& agent, std::vector<Field>& fields) = 0;
  /// Returns whether the user has written a workload for this application.
  virtual bool has_workload(const Model& model, std::uint32_t agent) = 0;
  /// Returns lines for the summary that name the checks which exist, but do not run.
  virtual std::string skipped_checks() const = 0;

  // The remaining functions serve the exhaustive search.
  /// Forgets any earlier search, and turns searching on.
  virtual void begin_search(const Model& model) = 0;
  /// While searching is on, the checkers of the kinds leave the language's checks to judge().
  virtual void set_searching(bool on) = 0;
  virtual void end_search() { set_searching(false); }
  virtual bool has_checks() const = 0;
  virtual bool has_final_checks() const = 0;
  virtual bool hosts(const agent::Agent& agent) const = 0;
  /// Returns the agent's comparable state, or nullopt if it has none or is of another language.
  virtual std::optional<std::string> state_of(const agent::Agent& agent) = 0;
  /// Registers an agent's state under the next id, counting from 0. The process may be null; it
  /// stays alive and unchanged if has_checks(). A check that reads an application calls
  /// Model::note_reading.
  virtual void add_state(const Process* process) = 0;
  /// Runs the invariants on these states, one for each agent. `call` is the step if it has received
  /// or answered a call, and otherwise null.
  virtual Judgement judge(std::uint32_t memory, std::span<const std::uint32_t> states,
                          const Performed* call) = 0;
  virtual bool holds_at_end(std::uint32_t memory, std::span<const std::uint32_t> states) = 0;
  virtual Properties leads_to(std::uint32_t memory, std::span<const std::uint32_t> states) = 0;
  /// Returns why the search may have missed states, such as a sampled random choice.
  virtual Reasons omissions() = 0;
  /// Returns why state_of() could not compare some agents.
  virtual Reasons remarks() = 0;
};

}  // namespace ovid::explore
