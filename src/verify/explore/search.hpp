#pragma once

// Breadth-first search of all schedules within bounds.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "verify/explore/leads_to.hpp"
#include "verify/explore/rules.hpp"

namespace ovid::explore {

struct SearchResult {
  std::uint64_t states = 0;
  std::uint32_t depth = 0;   ///< the steps to the deepest state, with the start
  bool constrained = false;  ///< a state was out of the checks' bounds
  Reasons omissions{};       ///< The search is complete only if this is empty.
  Reasons remarks{};
  std::optional<Schedule> counterexample{};       ///< a shortest one, unless it has a cycle
  std::map<std::string, std::string> leads_to{};  ///< by name, a line for the summary
  /// While the search looks for fair cycles, this counts the states that it has examined for them.
  std::optional<std::uint64_t> examined{};
  /// Without a bound on them, this is the most messages in one channel if that number keeps growing
  /// with the depth, and otherwise 0.
  std::uint32_t growing_channel = 0;
  Bounds bounds{};
  std::uint64_t work = 0;    ///< in the unit of kPollWork, which does not depend on the machine
  bool is_at_limit = false;  ///< A poll, the budget or the memory has stopped the search.
  /// A limit of time or memory, and not the budget, has stopped a search with higher bounds.
  bool is_cut_short = false;
  bool has_fired_timer = false;  ///< Known only if timers have a bound.
  bool has_cut_timers = false;   ///< The bound on timers has kept one from firing.
  bool has_jumps = false;        ///< An application reads the clock, so that has jumped.
  /// With SearchOptions::widens, this is the largest number of end states in one beam.
  std::uint64_t ends = 0;
};

struct SearchOptions {
  Bounds bounds{};
  std::uint32_t depth = kUnbounded;
  std::uint64_t seed = 1;
  /// The search calls this often, with its statistics and the bytes that it may allocate at once
  /// before the next call. A non-empty result stops the search, and gives the reason. Unless the
  /// search is looking for fair cycles then, it still does so, until a later call stops that too.
  std::function<std::string(const SearchResult&, std::size_t growth_bytes)> poll{};
  /// A state with more messages in one channel is checked, but neither counted nor expanded.
  std::uint32_t in_flight = kUnbounded;
  /// The search stops when SearchResult::work exceeds this.
  std::uint64_t work_max = std::numeric_limits<std::uint64_t>::max();
  /// If set, the schedules near the plain path come first, and then ever wider beams (beam.hpp). So
  /// a counterexample may not be a shortest one.
  bool widens = false;
  std::set<Index> idle_callers{};  ///< The callers that make no calls.
};

SearchResult search(const Model& model, const SearchOptions& options);
/// Decides whether a schedule with a cycle violates a leads-to check. Disabled steps are skipped.
LassoVerdict verify_lasso(const Model& model, const Schedule& lasso);

}  // namespace ovid::explore
