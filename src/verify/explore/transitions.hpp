#pragma once

// Memoizes the steps of agents and checks for the exhaustive search. A State holds small ids in
// place of live objects. User code runs once for each pair of an id and an input, and every later
// occurrence of that pair is a table lookup.
//
// A search is complete only if SearchResult::omissions stays empty. That rests on these invariants:
//
// 1. State::agents[i] is an index into agent_states_. Index 0 stands for every agent before its
//    start, and only a start leaves it. Any other index belongs to a single agent.
// 2. Two processes share an index only if Process::comparable_state() is equal for them. A process
//    that cannot be compared gets a new index, which costs states but hides none.
// 3. Each agent state is reached by a transition from a lower index, and each checker state has a
//    parent with a lower index. Replaying that chain from 0 therefore rebuilds the live objects.
// 4. A step depends only on the agent state, the input, the time and the choices. Replays and
//    vary_incarnations() test this assumption, and record an omission if it fails.
// 5. The clock stands still unless keeps_time_ is set. The first step that reads such a clock
//    throws ReadsClock, and the search starts again.
// 6. A violation ends its move: no further step or check of that move runs.
//
// If the only agent is an application, it keeps the agent state 1 after its start, and its state is
// in State::parts instead. Checks are then memoized on what they read.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "verify/explore/application/entity_parts.hpp"
#include "verify/explore/memo.hpp"
#include "verify/explore/search.hpp"

namespace ovid::explore {

/// The search polls its caller after this much work. A memoized transition counts as 1.
inline constexpr std::uint64_t kPollWork = 8192;
/// The work that one call of user code counts as.
inline constexpr std::uint64_t kUserCodeWork = 128;

/// Thrown to restart a search with time as a part of each state.
struct ReadsClock {};

using TransitionKey = std::array<std::uint32_t, 5>;

class Transitions : public Rules {
 protected:
  Transitions(const Model& model, std::uint64_t seed, bool keeps_time);

  /// Applies the move, and sets violated_, in_bounds_ and changed_. If `step` is given, its request
  /// and choices replace those of the move.
  void make(State& state, const Move& move, const Step* step = nullptr);
  /// Applies the move with random choices, and runs no check. Returns false if a step fails.
  bool make_unchecked(State& state, const Move& move, sim::SeededRandom& random);
  /// Returns the move that make() has just applied with its next combination of choices, if any.
  std::optional<Move> next_alternative(Move move);
  Step step_with_choices(const State& state, const Move& move);
  /// Returns whether the final checks of the C++ checkers hold. It omits those of the language.
  bool holds_at_end(const State& state);
  bool language_holds_at_end(const State& state);
  /// Evaluates the leads-to properties in this state.
  const Properties& properties_in(const State& state);
  /// Replays transitions with other values of Start::incarnation, and records an omission if that
  /// changes a step or a state. The incarnation is the only source of randomness that a C++ agent
  /// has, and the search cannot observe whether an agent reads it.
  void vary_incarnations();
  /// Returns the most messages that one entity has in flight to another.
  std::uint32_t longest_queue(const State& state) const;
  const Timer* timer(const State& state, Index agent, std::uint32_t position) const override;
  /// Returns how many bytes the memo tables may allocate at once before the next poll.
  std::size_t growth_bytes() const;
  /// Counts work towards the next poll, which may throw Stop.
  virtual void add_work(std::uint64_t work) = 0;

  Language* const language_;  ///< null unless the language binding has checks
  const bool has_checkers_;   ///< Some kind has a C++ invariant checker.
  const bool inspects_;       ///< One of those is an agent::Inspector, which reads the agents.
  SearchResult result_;
  std::uint64_t work_ = 0;  ///< since the last poll
  bool violated_ = false;   ///< In the last move, a step or a check failed.
  bool in_bounds_ = true;   ///< The last move led to a state within the user's constraints.
  bool changed_ = false;    ///< The last move changed an agent or a check, replied or crashed.

 private:
  struct AgentState {
    std::uint32_t reached_by = kNone;  // the first transition that led here
    std::vector<Timer> timers{};
    std::unique_ptr<Process> shown{};  // Checks read it, or restore() copies it; it never steps.
    std::unique_ptr<Process> spare{};  // restore() takes this process instead of replaying.
  };
  /// One step of an agent, with all that is needed to replay it.
  struct Transition {
    std::uint32_t from = 0;  // an agent state
    Input input{};
    base::Duration now{};
    Performed performed{};
    Options choices{};
    Output output{};
  };
  /// The fields of a transition that every lookup reads. They are stored apart to stay in cache.
  struct TransitionSummary {
    std::uint32_t to = 0;     // an agent state
    bool failed = false;      // See Performed::failed().
    bool has_call = false;    // The step received or answered a call.
    bool has_output = false;  // Transition::output is not empty.
  };
  /// A state of all C++ invariant checkers together, which State::checks indexes.
  struct CheckerState {
    std::uint32_t parent = kNone;
    std::uint32_t transition = kNone;  // Observing this step led here from the parent.
    bool violated = false;
    bool in_bounds = true;
    std::vector<std::uint32_t> agents{};  // State::agents after that step, only if inspects_
    std::optional<bool> holds_at_end{};   // computed on demand
  };

  /// One step of an entity.
  struct EntityStep {
    bool failed = false;
    EntityParts::Change change{};
    Output output{};
  };

  static TransitionKey key_of(std::uint32_t from, const Input& input, base::Duration now);
  /// Returns the number of the step with this key and the current move's choices. If it is new,
  /// `add` runs it, and returns its number and whether it has failed.
  std::uint32_t find_step(const TransitionKey& key, Index agent, const auto& add);
  /// Lets the checkers observe the step that leads to `checker`, and returns their violation.
  std::optional<std::string> show_step(Invariants& invariants, const CheckerState& checker) const;
  const Output* run(State& state, Index agent, const Input& input) override;
  /// Restarts the search, or records an omission, if the step has read the clock.
  void note_clock(const Performed& performed);
  /// Runs the step on a live agent, and records its transition and the state that it reaches.
  std::uint32_t add_transition(Index agent, std::uint32_t from, const Input& input,
                               base::Duration now);
  /// Returns the agent to which an agent state other than 0 belongs.
  Index owner_of(std::uint32_t id) const;
  void add_agent_state(AgentState added, std::unique_ptr<Process>&& process);
  /// Returns a live process in this agent state. Throws Stop if its replay diverges.
  std::unique_ptr<Process> restore(Index agent, std::uint32_t id);
  /// Runs a recorded transition again, and returns whether it has the same effects. Log lines count
  /// only `with_notes`; C++ checkers can see them.
  bool replay(Process& process, std::uint32_t number, bool with_notes = false) const;
  /// Hashes a step's effects, except what may differ between equal states: the ids of timers, and
  /// the order of sends to different routes.
  static std::uint64_t digest_of_effects(const Performed& performed, bool with_notes);
  /// Advances State::checks by one step of an agent.
  void run_checkers(State& state, std::uint32_t transition);
  Invariants restore_invariants(std::uint32_t checker);
  /// Advances State::memory. `call` is the step's transition if it has a call, and otherwise kNone.
  void run_language_checks(State& state, std::uint32_t call);
  /// Returns the memoized result of `evaluate`, which runs checks on the state. `input` is what
  /// else they depend on.
  std::uint32_t recall(Memo& memo, EntityParts::View& view, const State& state, std::uint32_t input,
                       const auto& evaluate);
  const Output* run_entities(State& state, const Input& input);
  /// `input` is relative to the owner's part. Returns null after a violation.
  const Output* step_entity(State& state, EntityParts::Owner owner, const Input& input);
  MessageId add_message(Message message) override;

  std::map<Message, MessageId> id_of_;  // Equal messages share an id.

  std::vector<AgentState> agent_states_;
  std::unordered_map<std::string, std::uint32_t> agent_state_ids_;  // by comparable state
  std::vector<std::unique_ptr<Transition>> transitions_;
  std::vector<TransitionSummary> summaries_;       // parallel to transitions_
  std::vector<std::uint32_t> native_transitions_;  // those of C++ agents
  // Maps an input to its transition or, if the step makes choices, to the root of a tree of them.
  // Each inner node is kChoiceNode plus an index into option_counts_, and each leaf a transition.
  Memo transition_memo_{std::tuple_size_v<TransitionKey>};
  std::vector<std::uint32_t> option_counts_;
  std::map<Options, std::uint32_t> combination_of_{{{}, 0}};
  std::vector<const Options*> combinations_{&combination_of_.begin()->first};  // by Move::choices

  std::vector<CheckerState> checker_states_;
  std::unordered_map<std::string, std::uint32_t> checker_state_ids_;  // by comparable state
  // Maps (the agents if inspects_, checker state, transition) to the next checker state.
  Memo checker_step_memo_{2 + (inspects_ ? model_.agents.size() : 0)};
  // Maps (agents, memory, call) to a packed Judgement of the language's checks.
  Memo judgement_memo_{model_.agents.size() + 2};
  // Maps (agents, memory, checker state) to an index into properties_.
  Memo properties_memo_{model_.agents.size() + 2};
  std::vector<const Properties*> properties_;
  std::set<Properties> distinct_properties_;
  Memo final_memo_{model_.agents.size() +
                   2};  // Maps (agents, memory, 0) to the final checks' result.
  bool runs_checks_ = true;

  // Two members for a model whose only agent is an application.
  std::optional<EntityParts> parts_;
  std::optional<Process> stepper_;  // It runs each new step on the parts that the step reads.
  std::vector<EntityStep> entity_steps_;
  std::vector<std::optional<EntityParts::Owner>> receivers_;  // by request, and by State::is_old
  EntityParts::View step_view_, final_view_, property_view_;

  std::vector<std::uint32_t> key_;  // a reused buffer
};

}  // namespace ovid::explore
