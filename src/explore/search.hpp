#pragma once

// Breadth-first search of all schedules within bounds.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "explore/leads_to.hpp"
#include "explore/rules.hpp"

namespace ovid::explore {

struct SearchResult {
  std::uint64_t states = 0;
  std::uint32_t depth = 0;   ///< the steps to the deepest state, with the start
  bool constrained = false;  ///< a state was out of the checks' bounds
  Reasons omissions{};       ///< why it is not complete
  Reasons remarks{};
  std::optional<Schedule> counterexample{};       ///< a shortest one, unless it has a cycle
  std::map<std::string, std::string> leads_to{};  ///< by name, a line for the summary
};

struct SearchOptions {
  Bounds bounds{};
  std::uint32_t depth = kUnbounded;
  std::uint64_t seed = 1;
  /// Called often, with the figures so far and the bytes that may be allocated at once before the
  /// next call. Returns why the search must stop, or nothing.
  std::function<std::string(const SearchResult&, std::size_t growth_bytes)> poll{};
};

SearchResult search(const Model& model, const SearchOptions& options);
/// Whether a schedule with a cycle violates a leads-to check. Skips steps that are not possible.
LassoVerdict verify_lasso(const Model& model, const Schedule& lasso);

}  // namespace ovid::explore
