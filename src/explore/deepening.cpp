#include "explore/deepening.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace ovid::explore {
namespace {

constexpr std::uint32_t kRaisedCallsMax = 10;
constexpr std::uint32_t kRaisedTimersMax = 512;
constexpr std::uint32_t kTimersPerCall = 4;

class Deepener {
 public:
  Deepener(const Model& model, SearchOptions options, const Deepening& deepening)
      : model_(model), options_(std::move(options)), deepening_(deepening) {}

  SearchResult run() && {
    Bounds bounds = options_.bounds;
    if (deepening_.raises_timers)
      bounds.timers = kTimersPerCall * std::clamp(bounds.calls, 2U, kRaisedTimersMax);
    best_ = search_within(bounds);
    // A cycle in which a timer fires closes only if nothing counts the timers.
    if (deepening_.raises_timers && !best_.leads_to.empty() && best_.has_cut_timers &&
        can_go_on()) {
      const std::uint64_t before = spent_;
      bounds.timers = kUnbounded;
      if (!try_bounds(bounds)) spent_ = before;
    }
    while (can_go_on()) {
      const std::uint64_t states = best_.states;
      bounds = best_.bounds;
      if (!raise(bounds) || !try_bounds(bounds) || best_.states == states) break;
    }
    for (const auto& [name, held] : sometimes_) model_.coverage.sometimes[name] |= held;
    return std::move(best_);
  }

 private:
  bool can_go_on() const {
    return !best_.counterexample && !best_.is_at_limit && model_.coverage.nondeterminism.empty() &&
           spent_ < deepening_.work_max;
  }

  /// Returns false if no bound can usefully grow.
  bool raise(Bounds& bounds) const {
    const bool has_timer_bound = deepening_.raises_timers && bounds.timers != kUnbounded;
    if (deepening_.raises_calls && bounds.calls < kRaisedCallsMax) {
      ++bounds.calls;
      if (has_timer_bound) bounds.timers += kTimersPerCall;
      return true;
    }
    if (!has_timer_bound || !best_.has_cut_timers || bounds.timers >= kRaisedTimersMax)
      return false;
    bounds.timers = std::min(2 * bounds.timers, kRaisedTimersMax);
    return true;
  }

  /// Returns whether the search has replaced best_.
  bool try_bounds(const Bounds& bounds) {
    options_.work_max = deepening_.work_max - spent_;
    SearchResult result = search_within(bounds);
    if (result.is_at_limit && !result.counterexample) return false;
    best_ = std::move(result);
    return true;
  }

  SearchResult search_within(const Bounds& bounds) {
    options_.bounds = bounds;
    SearchResult result = search(model_, options_);
    spent_ += result.work;
    for (const auto& [name, held] : model_.coverage.sometimes) sometimes_[name] |= held;
    return result;
  }

  const Model& model_;
  SearchOptions options_;
  const Deepening& deepening_;
  SearchResult best_;
  std::uint64_t spent_ = 0;
  std::map<std::string, bool> sometimes_;  // over all searches, since each begins without any
};

}  // namespace

SearchResult search_deeper(const Model& model, SearchOptions options, const Deepening& deepening) {
  return Deepener(model, std::move(options), deepening).run();
}

}  // namespace ovid::explore
