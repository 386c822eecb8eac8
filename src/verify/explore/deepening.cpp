#include "verify/explore/deepening.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "verify/explore/execution.hpp"

namespace ovid::explore {
namespace {

constexpr std::uint32_t kRaisedCallsMax = 10;
constexpr std::uint32_t kRaisedTimersMax = 512;
constexpr std::uint32_t kTimersPerCall = 4;
/// A search with timers may do this much work before the sweep, which gets the second.
constexpr std::uint64_t kWorkBeforeSweep = 400'000;
constexpr std::uint64_t kSweepWork = 2'000'000;

/// The stories and finite workloads of a model. A leading caller is one with a story, or the first
/// of an application that makes a finite number of calls.
struct FiniteCalls {
  std::uint32_t of_leading = 0;
  std::uint32_t of_all = 0;
  std::set<Index> other_callers{};  // without those that make no call
  bool has_only_stories = true;
  bool has_endless = false;
};

FiniteCalls finite_calls_of(const Model& model, std::uint64_t seed) {
  FiniteCalls found;
  for (const entities::Story& each : model.followed)
    found.of_all += static_cast<std::uint32_t>(each.calls.size());
  if (!model.followed.empty()) return found;
  std::optional<Execution> execution;
  std::set<Index> called;
  for (Index caller = 0; caller < model.callers.size() && !model.is_second_caller(caller);
       ++caller) {
    const bool has_story = model.story_of(caller) != nullptr;
    std::optional<std::uint32_t> count;
    if (has_story || (model.reduces && model.agents[model.callers[caller]].handlers)) {
      if (!execution) execution.emplace(model, seed);
      count = execution->calls_of(caller, false);
      if (count && model.upgrades)
        count = std::max(*count, execution->calls_of(caller, true).value_or(0));
    }
    found.has_only_stories &= has_story && model.story_of(caller, true) != nullptr;
    found.has_endless |= !count;
    found.of_all += count.value_or(0);
    if (count == 0U) continue;
    if (count && (has_story || called.insert(model.callers[caller]).second))
      found.of_leading += *count;
    else
      found.other_callers.insert(caller);
  }
  return found;
}

/// Returns a line for the summary of a search that was to reach the end of `subject`.
std::string end_remark(const std::string& subject, const SearchResult& result) {
  const std::string calls = base::counted(result.bounds.calls, "call");
  if (result.ends == 0) return fmt::format("{}: {}; the end was not reached", subject, calls);
  if (!result.is_at_limit) return fmt::format("{}: {}, searched to the end", subject, calls);
  return fmt::format("{}: {}; only some orders were searched, which reached {} after the last call",
                     subject, calls, base::counted(result.ends, "state"));
}

class Deepener {
 public:
  Deepener(const Model& model, SearchOptions options, const Deepening& deepening)
      : model_(model), options_(std::move(options)), deepening_(deepening) {}

  SearchResult run() && {
    if (deepening_.reaches_end) finite_ = finite_calls_of(model_, options_.seed);
    const bool is_story = finite_.has_only_stories && finite_.of_all > 0;
    options_.widens = is_story;
    deepening_.raises_calls &= !is_story;
    Bounds bounds = with_calls(is_story ? finite_.of_all : options_.bounds.calls);
    best_ = search_within(bounds);
    // A cycle in which a timer fires closes only if nothing counts the timers.
    if (deepening_.raises_timers && !best_.leads_to.empty() && best_.has_cut_timers &&
        can_go_on()) {
      const std::uint64_t before = spent_;
      bounds = best_.bounds;
      bounds.timers = kUnbounded;
      if (!try_bounds(bounds)) spent_ = before;
    }
    while (can_go_on()) {
      const std::uint64_t states = best_.states;
      bounds = best_.bounds;
      if (!raise(bounds) || !try_bounds(bounds) || best_.states == states) break;
    }
    search_to_end();
    if (is_story && model_.followed.empty())
      best_.remarks.try_emplace(end_remark("the story", best_));
    // A postponed search begins anew, so a limit may have ended it with fewer states than before.
    if (best_.is_at_limit) {
      best_.states = most_states_;
      best_.depth = greatest_depth_;
    }
    for (const auto& [name, held] : sometimes_) model_.coverage.sometimes[name] |= held;
    return std::move(best_);
  }

 private:
  Bounds with_calls(std::uint32_t calls) const {
    Bounds bounds = options_.bounds;
    bounds.calls = calls;
    if (deepening_.raises_timers)
      bounds.timers = std::max(best_.states > 0 ? best_.bounds.timers : 0,
                               kTimersPerCall * std::clamp(calls, 2U, kRaisedTimersMax));
    return bounds;
  }

  /// Several callers multiply the states, so the leading ones first go to their end alone. That
  /// search has a budget of its own. Returns it if it replaces all searches with fewer calls.
  std::optional<SearchResult> search_leading_callers() {
    SearchOptions options = options_;
    options.bounds = with_calls(finite_.of_leading);
    options.work_max = deepening_.work_max;
    options.widens = true;
    options.idle_callers = finite_.other_callers;
    const SearchResult& result = leading_.emplace(search_noting(options));
    const bool covers_all = options.idle_callers.empty() && !result.is_at_limit;
    return result.counterexample || covers_all ? leading_ : std::nullopt;
  }

  /// Searches the calls of finite workloads that exceed the raised bound.
  void search_to_end() {
    if (best_.counterexample || !model_.coverage.nondeterminism.empty()) return;
    if (!leading_ && finite_.of_leading > best_.bounds.calls)
      best_ = search_leading_callers().value_or(best_);
    options_.widens = true;
    if (can_go_on() && !finite_.has_endless && finite_.of_all > best_.bounds.calls &&
        !(leading_ && leading_->is_at_limit))
      try_bounds(with_calls(finite_.of_all));
    if (leading_ && best_.bounds.calls < finite_.of_leading)
      best_.remarks.try_emplace(end_remark("the workload of one caller", *leading_));
  }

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

  /// A search that turns out to be large lets those with more calls go first.
  SearchResult search_within(const Bounds& bounds) {
    options_.bounds = bounds;
    const bool may_lead = !leading_ && finite_.of_leading > bounds.calls;
    const bool may_sweep =
        deepening_.raises_calls && deepening_.raises_timers && !has_swept_ && !options_.widens;
    SearchOptions options = options_;
    bool is_postponed = false;
    if (may_lead || may_sweep)
      options.poll = [&](const SearchResult& so_far, std::size_t growth_bytes) -> std::string {
        is_postponed |= may_lead ? spent_ + so_far.work > kWorkBeforeSweep
                                 : so_far.has_fired_timer && so_far.work > kWorkBeforeSweep;
        return is_postponed    ? "postponed"
               : options_.poll ? options_.poll(so_far, growth_bytes)
                               : "";
      };
    SearchResult result = search_noting(options);
    if (is_postponed && !result.counterexample) {
      if (may_lead) {
        const auto replacement = search_leading_callers();
        return replacement ? *replacement : search_within(bounds);
      }
      result = sweep(bounds);
      if (!result.counterexample) result = search_noting(options_);
    }
    spent_ += result.work;
    return result;
  }

  /// Timers can use up all time, although a bug needs only another call. So this tries
  /// more calls without any timer or jump, and its result is kept only if that is a counterexample.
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
    most_states_ = std::max(most_states_, result.states);
    greatest_depth_ = std::max(greatest_depth_, result.depth);
    return result;
  }

  const Model& model_;
  SearchOptions options_;
  Deepening deepening_;
  FiniteCalls finite_;
  std::optional<SearchResult> leading_;  // of search_leading_callers()
  SearchResult best_;
  std::uint64_t spent_ = 0;
  bool has_swept_ = false;
  // These cover all searches, since each begins anew.
  std::map<std::string, bool> sometimes_;
  std::uint64_t most_states_ = 0;
  std::uint32_t greatest_depth_ = 0;
};

}  // namespace

SearchResult search_deeper(const Model& model, SearchOptions options, const Deepening& deepening) {
  return Deepener(model, std::move(options), deepening).run();
}

}  // namespace ovid::explore
