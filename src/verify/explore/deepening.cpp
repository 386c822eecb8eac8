#include "verify/explore/deepening.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace ovid::explore {
namespace {

constexpr std::uint32_t kRaisedCallsMax = 10;
constexpr std::uint32_t kRaisedTimersMax = 512;
constexpr std::uint32_t kTimersPerCall = 4;
/// A search with timers may do this much work before the sweep, which gets the second.
constexpr std::uint64_t kWorkBeforeSweep = 400'000;
constexpr std::uint64_t kSweepWork = 2'000'000;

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
    if (result.is_at_limit && !result.counterexample) {
      best_.is_cut_short |= result.work <= options_.work_max;
      return false;
    }
    best_ = std::move(result);
    return true;
  }

  SearchResult search_within(const Bounds& bounds) {
    options_.bounds = bounds;
    SearchOptions options = options_;
    bool is_postponed = false;
    if (deepening_.raises_calls && deepening_.raises_timers && !has_swept_)
      options.poll = [&](const SearchResult& so_far, std::size_t growth_bytes) -> std::string {
        is_postponed |= so_far.has_fired_timer && so_far.work > kWorkBeforeSweep;
        return is_postponed    ? "postponed"
               : options_.poll ? options_.poll(so_far, growth_bytes)
                               : "";
      };
    SearchResult result = search_noting(options);
    if (is_postponed && !result.counterexample) result = sweep(bounds);
    if (is_postponed && !result.counterexample) result = search_noting(options_);
    spent_ += result.work;
    return result;
  }

  /// Timers can use up all time, although a bug needs only another call. So this tries
  /// more calls without any timer or jump, and its result counts only if that is a counterexample.
  SearchResult sweep(const Bounds& bounds) {
    has_swept_ = true;
    SearchOptions options = options_;
    options.bounds = bounds;
    options.bounds.timers = options.bounds.jumps = 0;
    options.work_max = kSweepWork;
    while (true) {
      ++options.bounds.calls;
      SearchResult result = search_noting(options);
      if (result.counterexample || result.is_at_limit || result.work >= options.work_max ||
          options.bounds.calls >= kRaisedCallsMax)
        return result;
      options.work_max -= result.work;
    }
  }

  SearchResult search_noting(const SearchOptions& options) {
    SearchResult result = search(model_, options);
    for (const auto& [name, held] : model_.coverage.sometimes) sometimes_[name] |= held;
    return result;
  }

  const Model& model_;
  SearchOptions options_;
  const Deepening& deepening_;
  SearchResult best_;
  std::uint64_t spent_ = 0;
  bool has_swept_ = false;
  std::map<std::string, bool> sometimes_;  // over all searches, since each begins without any
};

}  // namespace

SearchResult search_deeper(const Model& model, SearchOptions options, const Deepening& deepening) {
  return Deepener(model, std::move(options), deepening).run();
}

}  // namespace ovid::explore
