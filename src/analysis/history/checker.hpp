#pragma once
// Decides whether a history is linearizable (M. P. Herlihy and J. M. Wing, "Linearizability: A
// Correctness Condition for Concurrent Objects", 1990): whether all operations have an order that
// one store could have followed, in which each takes effect between its invocation and its return.
// Keys are independent of each other (section 3.3: linearizability is local), so each is checked
// alone.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "analysis/history/operation.hpp"

namespace ovid::history {

enum class Verdict : std::uint8_t { Linearizable, NotLinearizable, Undecided };

/// Operations of one key that have no order, whatever came before them. Without any of them, the
/// others would have one.
struct Conflict {
  std::vector<Operation> operations;  ///< by invocation
  /// Other operations of the key that may have had an effect in that time; by invocation.
  std::vector<Operation> bystanders;
  /// Whether everything shorter was tried. A `cas` or `delete` that began before the operations
  /// counts there as one that may still have taken effect at any time, so very rarely a shorter one
  /// exists.
  bool is_shortest = false;

  std::int64_t from() const { return operations.front().invoked; }
  std::int64_t to() const;
};

struct Outcome {
  Verdict verdict = Verdict::Linearizable;
  Conflict conflict = {};              ///< NotLinearizable
  std::vector<std::string> open = {};  ///< the keys that are not decided
};

/// Asked every few milliseconds, with the memory that the search needs at present, in bytes. The
/// search ends if it returns false.
using MayGoOn = std::function<bool(std::size_t bytes)>;

Outcome check(const History& history, const MayGoOn& may_go_on);

}  // namespace ovid::history
