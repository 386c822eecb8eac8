#pragma once
// Operations of one key, as the search (history/search.hpp) wants them: each is a condition on the
// key's value and a change of it, times are ranks, and what cannot matter is left out.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <string_view>
#include <vector>

#include "analysis/history/operation.hpp"
#include "analysis/history/states.hpp"

namespace ovid::history {

struct Step {
  enum class If : std::uint8_t { Always, Is, IsNot };
  enum class Then : std::uint8_t { Nothing, Set, Append };
  If condition = If::Always;
  Then change = Then::Nothing;
  State wanted = kAny;         ///< what the value has to be, or not to be
  State made = kAny;           ///< Set
  std::string_view text = {};  ///< Append

  int invoked = 0;  ///< ranks: x has to come before y if x.returned < y.invoked
  int returned = 0;
  int kind = 0;  ///< steps with the same condition and the same change have the same
  std::size_t operation = 0;
  std::size_t slot = 0;  ///< steps that have to be taken and overlap have different ones

  bool only_looks() const { return change == Then::Nothing; }
  /// Whether it changes any value, so that it can always be taken.
  bool is_always() const { return condition == If::Always && change != Then::Nothing; }
  bool is_blind() const { return condition == If::Always && change == Then::Set; }
};

/// The rank of an end that is not known.
inline constexpr int kNeverReturned = std::numeric_limits<int>::max();

/// All operations of one key.
struct KeyHistory {
  std::vector<Operation> operations;   ///< by invocation
  bool has_appends = false;            ///< a key without a value has an empty text
  std::map<Value, std::int64_t> made;  ///< when the first operation was invoked that makes a value
};

/// What has to be put in an order.
struct Puzzle {
  std::vector<Step> steps;                  ///< that have to be taken, by `invoked`
  std::vector<int> by_return;               ///< the same
  std::vector<std::vector<Step>> optional;  ///< that may be taken; by kind, and by `invoked`
  States states;
  std::vector<State> beginnings;  ///< what the value can be before the first step
  int covered =
      0;          ///< writes invoked before this rank may have been replaced before the first step
  int kinds = 0;  ///< of all steps
  std::size_t slots = 0;
};

/// `chosen` are the numbers of some operations that have returned, at least one: they have to be
/// ordered. Each of the others takes effect at any time after its invocation, or never. So if there
/// is no order for the chosen ones, there is none for all. The puzzle refers to the history.
Puzzle puzzle_of(const KeyHistory& history, const std::vector<std::size_t>& chosen);

/// Sorts the operations, which are those of one key.
KeyHistory key_history_of(std::vector<Operation> operations, bool has_appends);

}  // namespace ovid::history
