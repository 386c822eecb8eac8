#pragma once

// The rules on numbers that stand for the states of agents and checks. Each pair of a state and an
// input runs once, so most moves of a search run no code of the user.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "explore/memo.hpp"
#include "explore/search.hpp"

namespace ovid::explore {

/// Work between two polls; a transition counts 1, and a call of the user's code much more.
inline constexpr std::uint64_t kPollWork = 8192;
inline constexpr std::uint64_t kUserCodeWork = 128;

/// These unwind a search.
struct Stop {};
struct ReadsClock {};

class Transitions : public Rules {
 protected:
  Transitions(const Model& model, std::uint64_t seed, bool keeps_time);

  /// Like apply(). A step overrides the move's request and choices.
  void make(State& state, const Move& move, const Step* step = nullptr);
  /// After make(): the same move with its next combination of choices.
  std::optional<Move> next_alternative(Move move);
  Step step_with_choices(const State& state, const Move& move);
  /// Of the Promises; the language's checks are apart.
  bool holds_at_end(const State& state);
  const Properties& properties_in(const State& state);
  /// Start::incarnation is the only source of randomness that a C++ agent has. Reading it leaves no
  /// trace, so the search looks for steps or states that change with it.
  void vary_incarnations();
  std::size_t growth_bytes() const;
  /// May throw Stop.
  virtual void add_work(std::uint64_t work) = 0;

  Language* const language_;  ///< null unless it has checks
  const bool has_promises_;
  const bool inspects_;
  SearchResult result_;
  std::uint64_t work_ = 0;
  // Of the last move.
  bool violated_ = false;
  bool in_bounds_ = true;
  bool changed_ = false;

 private:
  /// A state of one agent. Number 0 is that of every agent before its start.
  struct Local {
    std::uint32_t reached_by = kNone;  // a transition
    std::vector<Timer> timers{};
    std::unique_ptr<Process> shown{};  // to the checks
    std::unique_ptr<Process> spare{};  // saves a replay
  };
  struct Transition {
    std::uint32_t from = 0;
    Input input{};
    base::Duration now{};
    Performed performed{};
    Options choices{};
    Output output{};
  };
  /// What each use of a transition reads. It is kept apart, so that all of them stay in the cache.
  struct Outcome {
    std::uint32_t to = 0;
    bool failed = false;
    bool has_call = false;
    bool has_output = false;
  };
  /// A state of the Invariants.
  struct Verdict {
    std::uint32_t parent = kNone;
    std::uint32_t transition = kNone;
    bool violated = false;
    bool in_bounds = true;
    std::vector<std::uint32_t> agents{};  // if they inspect them
    std::optional<bool> holds_at_end{};
  };

  /// Follows the choices of the step to its transition, and adds that if it is new.
  std::uint32_t find_transition(const State& state, Index agent, const Input& input);
  std::optional<std::string> show_step(Invariants& invariants, const Verdict& verdict) const;
  const Output* run(State& state, Index agent, const Input& input) override;
  std::uint32_t add_transition(Index agent, std::uint32_t from, const Input& input,
                               base::Duration now);
  void add_local(Local local, std::unique_ptr<Process>&& process);
  std::unique_ptr<Process> restore(Index agent, std::uint32_t local);
  /// Takes the step again. False if it has other effects. Invariants in C++ also see the notes.
  bool repeats(Process& process, std::uint32_t number, bool with_notes = false) const;
  /// Without what may differ between equal states: the ids of timers, and the order of routes.
  static std::uint64_t sends_of(const Performed& performed, bool with_notes);
  void observe(State& state, std::uint32_t transition);
  Invariants restore_invariants(std::uint32_t verdict);
  void judge(State& state, std::uint32_t call);
  const std::vector<Timer>& timers(const State& state, Index agent) const override;
  MessageId add_message(Message message) override;

  std::map<Message, MessageId> id_of_;
  std::vector<Local> locals_;
  std::unordered_map<std::string, std::uint32_t> local_of_;
  std::vector<std::unique_ptr<Transition>> transitions_;
  std::vector<Outcome> outcomes_;                  // by transition
  std::vector<std::uint32_t> native_transitions_;  // those of C++ agents
  Memo transition_of_{5};                          // or kChoice plus a position in option_counts_
  std::vector<std::uint32_t> option_counts_;
  std::map<Options, std::uint32_t> combination_of_{{{}, 0}};
  std::vector<const Options*> combinations_{&combination_of_.begin()->first};  // by Move::choices
  std::vector<Verdict> verdicts_;
  std::unordered_map<std::string, std::uint32_t> verdict_by_state_;
  Memo verdict_of_{2 + (inspects_ ? model_.agents.size() : 0)};
  Memo judgement_of_{model_.agents.size() + 2};
  Memo properties_of_{model_.agents.size() + 2};
  std::vector<const Properties*> properties_;
  std::set<Properties> distinct_properties_;
  std::vector<std::uint32_t> key_;  // a reused buffer
};

}  // namespace ovid::explore
