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

/// What the check needs of the search.
class StateSpace {
 public:
  virtual ~StateSpace() = default;

  virtual const Rules& rules() const = 0;
  /// Before the start, and without bounds.
  virtual State first_state() const = 0;
  /// Valid as long as the search.
  virtual const Properties& properties(const State& state) = 0;
  /// With the timers that the bound forbids.
  virtual std::vector<Move> moves(const State& state) = 0;
  virtual Step step_for(const State& state, const Move& move) = 0;
  /// Returns the messages that have entered the network. A step overrides the move's request and
  /// choices.
  virtual std::vector<MessageId> advance(State& state, const Move& move, const Step* step) = 0;
  /// After advance(): the same move with its next combination of choices.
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

/// The schedule has a cycle, and only possible steps with raw texts.
LassoVerdict judge_lasso(StateSpace& space, const Schedule& lasso);

}  // namespace ovid::explore
