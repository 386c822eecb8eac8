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

/// One check in one state, for people.
struct CheckStatus {
  std::string kind;
  std::string name;
  std::string status;

  bool operator==(const CheckStatus&) const = default;
};

/// A field of an agent, as far as the novelty of a state depends on it.
struct Field {
  enum class Kind : std::uint8_t { Symbol, Number, List };
  std::uint64_t name = 0;  ///< its base::text_hash
  Kind kind = Kind::Symbol;
  std::int64_t value = 0;              ///< a hash, the number, or the length
  std::vector<std::uint64_t> items{};  ///< hashes of the first kFieldItemsMax
};
inline constexpr std::size_t kFieldItemsMax = 16;
/// Words such as "leader" differ; all other texts are data, and only differ from the empty one.
std::int64_t symbol_of(std::string_view text);

/// A second base class of Promises that stand for several checks of a language.
class MixedChecks {
 public:
  virtual ~MixedChecks() = default;
  /// The agent has stopped for good.
  virtual void remove_agent(std::uint16_t agent) = 0;
  /// No step may follow.
  virtual std::vector<CheckStatus> statuses() = 0;
  /// Drops the final checks that say something else of further calls.
  virtual void keep_only(std::optional<bool> allows_further_calls) = 0;
};

/// A second base class of an app::KindLoader.
class Language {
 public:
  virtual ~Language() = default;

  /// From now on, tells Model::note_sometimes when each `sometimes` check first holds.
  virtual void watch_sometimes(const Model& model) = 0;
  /// False for an agent of another language.
  virtual bool read_fields(const agent::Agent& agent, std::vector<Field>& fields) = 0;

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
