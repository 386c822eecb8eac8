#pragma once

// Finds a fair behaviour that stays within a graph for ever, by refining its components.
// Actions are weakly fair. Messages that edges name are on fair-loss links: each is delivered
// infinitely often if and only if it is sent infinitely often.

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

namespace ovid::explore {

struct FairGraph {
  using Id = std::uint32_t;
  using Edges = std::vector<Id>;  ///< positions in `edges`

  struct Edge {
    Id from = 0;
    Id to = 0;
    std::optional<Id> action{};  ///< the fair action that it takes, if any
    std::optional<Id> delivered{};
    std::vector<Id> sent{};
  };
  struct Unfairness {
    std::set<Id> starved{};  ///< actions that are always enabled, and never taken
    std::set<Id> undelivered{};
    std::set<Id> unsent{};

    bool empty() const { return starved.empty() && undelivered.empty() && unsent.empty(); }
  };
  struct Cycle {
    Id entry = 0;
    Edges edges{};  ///< empty if the entry is stuck
  };

  /// Lists the enabled fair actions of each node, including those that leave the graph.
  std::vector<std::vector<Id>> enabled{};
  std::vector<Edge> edges{};
  /// The functions below call this for each edge that they visit. It may throw to end them.
  std::function<void()> on_visit = [] {};

  /// Returns what is unfair in a behaviour that takes exactly these edges for ever, in any order.
  Unfairness unfairness(const Cycle& cycle) const;
  /// Finds a fair cycle, if there is one. It prefers a stuck node, and then the lowest entry node.
  std::optional<Cycle> fair_cycle() const;
};

}  // namespace ovid::explore
