#include "app/commands/explore/findings.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "app/commands/sim/report.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "verify/explore/deepening.hpp"

namespace ovid::app {
namespace {

constexpr std::uint64_t kRepeatedWalks = 32;  ///< one in so many runs twice
/// The work that the searches of an application get, as they raise their bounds.
constexpr std::uint64_t kDeepeningWork = 6'000'000;
constexpr double kSearchShareMin = 0.4;
constexpr std::uint32_t kAdvisedTimers = 2;

std::uint64_t resident_bytes() {
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

/// Returns for how long a thread, given by its directory in /proc, has been ready to run without a
/// processor.
std::uint64_t thread_delay_ns(const std::filesystem::path& thread) {
  std::uint64_t nanoseconds = 0;
  std::ifstream(thread / "schedstat") >> nanoseconds >> nanoseconds;
  return nanoseconds;
}

/// Returns the delay of this thread, and of the Go and JavaScript programs that take turns with it.
/// The threads of one program wait at the same time, so only the longest delay counts.
std::uint64_t delayed_ms() {
  std::uint64_t nanoseconds = thread_delay_ns("/proc/thread-self");
  std::ifstream children("/proc/thread-self/children");
  for (std::string pid; children >> pid;) {
    std::uint64_t longest = 0;
    std::error_code ignored;
    for (const auto& each : std::filesystem::directory_iterator("/proc/" + pid + "/task", ignored))
      longest = std::max(longest, thread_delay_ns(each.path()));
    nanoseconds += longest;
  }
  return nanoseconds / 1'000'000;
}

/// Half of the machine's memory, or of the container's.
std::uint64_t default_memory_mib() {
  auto bytes = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  if (std::uint64_t limit = 0; std::ifstream("/sys/fs/cgroup/memory.max") >> limit)
    bytes = std::min(bytes, limit);
  return bytes >> 21;
}

explore::Bounds bounds_or(const ExploreOptions& options, explore::Bounds bounds) {
  const auto set = [](std::uint32_t& bound, int given) {
    if (given >= 0) bound = static_cast<std::uint32_t>(given);
  };
  set(bounds.calls, options.calls);
  set(bounds.timers, options.timers);
  set(bounds.restarts, options.restarts);
  set(bounds.disconnects, options.disconnects);
  set(bounds.crashes, options.crashes);
  set(bounds.jumps, options.jumps);
  return bounds;
}

/// Returns the share of its time that a search gets before walks. If its invented calls reach few
/// of the handlers, or if a story is varied, guided rollouts make better use of the rest.
double useful_share(const explore::Model& model) {
  if (model.varies) return kSearchShareMin;
  entities::HandlerCount count;
  for (const explore::Actor& each : model.agents)
    if (each.handlers && each.handlers->has_default_workload)
      model.coverage.handlers[each.name].count_handlers(each.handlers->schema(), count);
  const double missed =
      count.all == 0 ? 0 : static_cast<double>(count.ineffective) / static_cast<double>(count.all);
  return std::max(1 - missed, kSearchShareMin);
}

/// Returns a line for the summary of an application's search that has not finished.
std::string bounds_to_set(const explore::Model& model, const explore::SearchResult& result,
                          bool is_python) {
  std::vector<std::string> remedies;
  const auto advise = [&](const char* name, std::uint32_t value) {
    remedies.push_back(fmt::format("set --{} {}", name, value) +
                       (is_python ? fmt::format(" ({}={})", name, value) : ""));
  };
  if (result.has_fired_timer && result.bounds.timers > kAdvisedTimers)
    advise("timers", kAdvisedTimers);
  if (result.has_jumps && result.bounds.jumps > 0) advise("jumps", 0);
  if (model.uses_fakes() && model.attempts > 1) advise("attempts", 1);
  // Fewer calls would leave the end of a story untested.
  if (std::ranges::any_of(model.agents, [&](const auto& each) { return model.has_story(each); }))
    remedies.emplace_back("split the story into shorter ones");
  else
    advise("calls", std::max(result.bounds.calls / 2, 1U));
  return fmt::format("to let the search finish, {}",
                     fmt::join(remedies, "; if that is not enough, "));
}

/// Decides when a search must stop. A search with leads-to checks stops a little before each limit,
/// so that it can still look for fair cycles among its states.
class SearchLimits {
 public:
  /// If `walked` is given, the search gets only its useful_share() of the time.
  SearchLimits(double seconds, std::uint64_t mib, const explore::Model* walked)
      : seconds_(seconds), mib_(mib), walked_(walked) {}

  /// Returns the limit that has been reached, or an empty string.
  std::string reached(const explore::SearchResult& so_far, std::size_t growth_bytes) {
    const double now = clock_.seconds();
    const auto states = static_cast<double>(so_far.states);
    if (so_far.examined)
      check_seconds_per_state_ = (now - last_search_poll_) / std::max(states, 1.0);
    else
      last_search_poll_ = now;
    const bool reserves = !so_far.examined && !so_far.leads_to.empty();
    const double check_seconds =
        std::max(now * kCheckShareMin, check_seconds_per_state_ * states * kCheckMargin);
    if (now + (reserves ? check_seconds : 0) >= seconds_ * share_)
      return "the time limit was reached";
    if (now < last_measured_ + kMemoryPollSeconds) return {};
    last_measured_ = now;
    if (walked_) share_ = useful_share(*walked_);
    const std::uint64_t bytes = mib_ << 20;
    if (resident_bytes() + growth_bytes + (reserves ? bytes / 16 : 0) <= bytes) return {};
    return fmt::format("the memory limit of {} MiB was reached", mib_);
  }

 private:
  static constexpr double kMemoryPollSeconds = 0.005;
  // The last check for cycles gets as long for each state as the previous one took, times this
  // margin, and at least this share of the time so far.
  static constexpr double kCheckMargin = 1.5;
  static constexpr double kCheckShareMin = 0.1;

  const Stopwatch clock_;
  const double seconds_;
  const std::uint64_t mib_;
  const explore::Model* const walked_;
  double share_ = 1;
  double last_measured_ = -1;
  double last_search_poll_ = 0;
  double check_seconds_per_state_ = 0;
};

}  // namespace

explore::Bounds search_bounds(const ExploreOptions& options) {
  return bounds_or(options, {.calls = 2, .restarts = 0, .disconnects = 0, .jumps = 1});
}

explore::Bounds walk_bounds(const ExploreOptions& options) {
  return bounds_or(options, {});
}

void ExploreTasks::count_steps(WorkerCounters& counters, bool may_stop) {
  model_.on_step = [this, &counters, may_stop] {
    counters.beats.fetch_add(1, std::memory_order_relaxed);
    model_.is_overdue = counters.cancel;
    if (may_stop && counters.stop && !model_.is_concluding) throw explore::Stop();
  };
}

std::string ExploreTasks::encoded(ExploreFindings findings) {
  model_.on_step = nullptr;
  model_.is_overdue = false;
  for (const explore::Actor& each : model_.agents)
    if (each.handlers) each.handlers->note_awaits();
  const std::uint64_t delayed_before = std::exchange(delayed_ms_, delayed_ms());
  // The total falls when a program exits.
  findings.delayed_ms = delayed_ms_ - std::min(delayed_before, delayed_ms_);
  findings.coverage = model_.coverage;
  model_.coverage.examples.clear();
  return cluster::encode(findings);
}

std::string ExploreTasks::search(std::uint64_t seed, double seconds, WorkerCounters& counters) {
  count_steps(counters, false);
  const bool shares_time =
      model_.has_only_applications() && !options_.exhaustive && options_.walks < 0;
  SearchLimits limits(seconds,
                      options_.memory_mib > 0 ? static_cast<std::uint64_t>(options_.memory_mib)
                                              : default_memory_mib(),
                      shares_time ? &model_ : nullptr);
  const auto poll = [&](const explore::SearchResult& so_far, std::size_t growth) -> std::string {
    counters.states = so_far.states;
    counters.examined = so_far.examined.value_or(0);
    counters.growing_channel = so_far.growing_channel;
    ++counters.beats;
    return counters.stop ? "it was interrupted" : limits.reached(so_far, growth);
  };
  const bool deepens = model_.has_only_applications() && model_.reduces;
  // Only a time limit that was given replaces the budget, so other results repeat.
  const bool has_budget = options_.exhaustive || options_.seconds < 0;
  explore::SearchResult result = explore::search_deeper(
      model_,
      {search_bounds(options_), static_cast<std::uint32_t>(options_.depth), seed, poll,
       static_cast<std::uint32_t>(options_.in_flight)},
      {.raises_calls = deepens && options_.calls < 0,
       .raises_timers = deepens && options_.timers < 0,
       .work_max = has_budget ? kDeepeningWork : std::numeric_limits<std::uint64_t>::max(),
       .reaches_end = options_.calls < 0});
  counters.states = result.states;
  if (result.growing_channel > 0)
    result.remarks.try_emplace(
        fmt::format("channels keep growing, up to {} messages; bound them with --in-flight 2 "
                    "(Python: in_flight=2) or more",
                    result.growing_channel));
  if (options_.exhaustive && result.is_at_limit && !counters.stop &&
      model_.has_only_applications() && model_.followed.empty())
    result.remarks.try_emplace(
        bounds_to_set(model_, result, interpreter_of(options_.kinds) != nullptr));
  ExploreFindings findings{result.counterexample ? text_of(model_, *result.counterexample) : "",
                           result.depth,
                           result.constrained,
                           result.bounds.calls,
                           options_.timers >= 0 || result.has_cut_timers
                               ? std::optional(result.bounds.timers)
                               : std::nullopt,
                           result.has_jumps,
                           std::move(result.omissions),
                           std::move(result.remarks),
                           std::move(result.leads_to)};
  findings.is_cut_short = result.is_cut_short || result.is_at_limit;
  return encoded(std::move(findings));
}

std::string ExploreTasks::walk(std::uint64_t seed, WorkerCounters& counters) {
  // One walk of an application may take long, so the time limit ends it.
  count_steps(counters, model_.has_applications());
  ExploreFindings findings;
  try {
    walk_and_roll_out(seed, counters, findings);
  } catch (const explore::Stop&) {
    // The findings so far still hold.
  }
  return encoded(std::move(findings));
}

void ExploreTasks::walk_and_roll_out(std::uint64_t seed, WorkerCounters& counters,
                                     ExploreFindings& findings) {
  const explore::Bounds bounds = walk_bounds(options_);
  if (!guide_) {
    model_.watch_sometimes();
    guide_.emplace(model_, seed, bounds);
  }
  const std::uint64_t before = counters.beats;
  const auto new_steps = [&] {
    const std::uint64_t known = std::exchange(findings.steps, counters.beats - before);
    return static_cast<double>(findings.steps - known);
  };
  const explore::Trial trial = explore::walk(model_, seed, bounds);
  if (trial.violation)
    findings.schedule = text_of(model_, trial.schedule);
  else if (walks_++ % kRepeatedWalks == 0)
    findings.is_nondeterministic = explore::walk(model_, seed, bounds).digest != trial.digest;
  unmatched_steps_ += new_steps();
  for (; unmatched_steps_ > 0 && !findings.failed() && !counters.stop; ++findings.rollouts) {
    if (const auto failure = guide_->roll_out())
      findings.schedule = text_of(model_, failure->schedule);
    unmatched_steps_ -= new_steps() / guide_->share();
  }
}

}  // namespace ovid::app
