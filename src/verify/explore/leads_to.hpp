#pragma once

// Checks "P leads to Q" on the states that a search has visited so far, and verifies a
// counterexample. One exists if a fair behaviour can stay for ever among the states that follow P
// without Q. More states cannot refute it, because a move that leaves the visited states still
// counts as enabled. See docs/testing/invariants.md.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "verify/explore/rules.hpp"
#include "verify/explore/state_set.hpp"

namespace ovid::explore {

/// Thrown to end a search, after the reason has been stored in its result.
struct Stop {};

/// The view of a search that the leads-to check uses. Any function may throw Stop at a limit.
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
  virtual bool exceeds_in_flight(const State& state) = 0;
  virtual Schedule path_to(StateSet::Position position) = 0;
  /// Counts work towards the next poll, which may throw Stop.
  virtual void add_work(std::uint64_t work) = 0;
  /// Counts one more state as examined, for the display of progress.
  virtual void count_examined() = 0;
  /// Ignores all limits from now on, so that a counterexample that has been found is not lost.
  virtual void lift_limits() = 0;
};

struct LeadsToResult {
  std::optional<Schedule> counterexample{};
  std::set<std::string> cut_by{};  ///< the bounds that end a behaviour between P and Q
};

LeadsToResult check_leads_to(StateSpace& space, const StateSet& states, const std::string& name);
/// Returns the memory that check_leads_to() needs at least.
std::size_t leads_to_bytes(const StateSet& states);

struct LassoVerdict {
  bool is_violation = false;
  std::string text{};  ///< the violation, or why there is none
};

/// Decides whether the lasso is a fair counterexample. It must have a cycle, and only enabled steps
/// with the raw texts of their messages.
LassoVerdict judge_lasso(StateSpace& space, const Schedule& lasso);

}  // namespace ovid::explore
