#pragma once

// Searches an application with ever larger bounds, until a budget is spent. Stories and finite
// workloads are searched to their end.

#include <cstdint>

#include "verify/explore/search.hpp"

namespace ovid::explore {

struct Deepening {
  bool raises_calls = false;
  bool raises_timers = false;
  /// This limits SearchResult::work of all searches together. The first always runs to its end.
  std::uint64_t work_max = 0;
  bool reaches_end = false;  ///< The calls of a story replace the first bound on calls.
};

/// Returns the first search that finds a counterexample, or else the deepest one that has visited
/// all its states, or else the first, with the most states and the greatest depth of any search.
/// `options` has the first bound on calls.
SearchResult search_deeper(const Model& model, SearchOptions options, const Deepening& deepening);

}  // namespace ovid::explore
