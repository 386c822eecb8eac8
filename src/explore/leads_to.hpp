#pragma once

// Checks "P leads to Q" on the states of a finished search, and verifies a counterexample. One
// exists if a fair behaviour can stay for ever among the states that follow P without Q. See
// docs/testing/leads-to.md.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "explore/rules.hpp"
#include "explore/state_set.hpp"

namespace ovid::explore {

/// The view of a finished search that the leads-to check uses.
class StateSpace {
 public:
  virtual ~StateSpace() = default;

  virtual const Rules& rules() const = 0;
  /// Returns the state before the start, with no bound on any kind of move.
  virtual State first_state() const = 0;
  /// Evaluates the properties in a state. The result is valid as long as the search exists.
  virtual const Properties& properties(const State& state) = 0;
  /// Returns the enabled moves, including timers that only the bound on timers forbids.
  virtual std::vector<Move> moves(const State& state) = 0;
  virtual Step step_for(const State& state, const Move& move) = 0;
  /// Applies the move, and returns the messages that entered the network. If `step` is given, its
  /// request and choices replace those of the move.
  virtual std::vector<MessageId> advance(State& state, const Move& move, const Step* step) = 0;
  /// Returns the move that advance() has just applied with its next combination of choices.
  virtual std::optional<Move> alternative(const Move& move) = 0;
  virtual bool is_expanded(StateSet::Position position) const = 0;
  virtual Schedule path_to(StateSet::Position position) = 0;
};

struct LeadsToResult {
  std::optional<Schedule> counterexample{};
  std::set<std::string> cut_by{};  ///< the bounds that end a behaviour between P and Q
};

LeadsToResult check_leads_to(StateSpace& space, const StateSet& states, const std::string& name);

struct LassoVerdict {
  bool is_violation = false;
  std::string text{};  ///< the violation, or why there is none
};

/// Decides whether the lasso is a fair counterexample. It must have a cycle, and only enabled steps
/// with the raw texts of their messages.
LassoVerdict judge_lasso(StateSpace& space, const Schedule& lasso);

}  // namespace ovid::explore
