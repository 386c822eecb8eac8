#pragma once
// Looks for a few operations of one key that have no order. If there are some, the whole history of
// that key has none, which is often found much faster so than by a search through all of it.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "analysis/history/checker.hpp"
#include "analysis/history/puzzle.hpp"

namespace ovid::history {

class Conflicts {
 public:
  /// Numbers of operations that have returned, by invocation.
  using Choice = std::vector<std::size_t>;

  /// The history outlives this.
  explicit Conflicts(const KeyHistory& history);

  /// Tries groups of neighbours, small ones first. Empty: none was found.
  Choice find(const MayGoOn& may_go_on);
  /// The conflict in the shortest time. `known` is a choice that has no order.
  Conflict shortest(const Choice& known, const MayGoOn& may_go_on);

  const Choice& all() const { return returned_; }

 private:
  /// False also if that takes too long to find out.
  bool has_no_order(const Choice& choice);
  Choice between(std::int64_t from, std::int64_t to) const;
  std::int64_t end_of(const Choice& choice) const;
  std::int64_t length_of(const Choice& choice) const;
  Choice with_first_end(const Choice& known);
  Choice with_last_beginning(const Choice& known);
  Choice without_spare_ones(Choice known);
  Conflict conflict_of(const Choice& choice) const;

  const KeyHistory& history_;
  Choice returned_;
  std::uint64_t work_ = 0;     // operations looked at, and choices tried
  bool has_given_up_ = false;  // on some choice
};

}  // namespace ovid::history
