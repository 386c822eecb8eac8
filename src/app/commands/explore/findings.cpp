#include "app/commands/explore/findings.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "app/commands/sim/report.hpp"
#include "cluster/layout/codec.hpp"
#include "explore/search.hpp"

namespace ovid::app {
namespace {

constexpr std::uint64_t kRepeatedWalks = 32;  ///< one in so many runs twice
/// For each step of a random walk. Neither strategy is the faster one for all bugs.
constexpr std::int64_t kGuidedSteps = 3;

std::uint64_t resident_bytes() {
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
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
  return bounds;
}

}  // namespace

explore::Bounds search_bounds(const ExploreOptions& options) {
  return bounds_or(options, {.calls = 2, .restarts = 0, .disconnects = 0});
}

explore::Bounds walk_bounds(const ExploreOptions& options) {
  return bounds_or(options, {});
}

void ExploreTasks::count_steps(WorkerCounters& counters) {
  model_.on_step = [&counters] { counters.beats.fetch_add(1, std::memory_order_relaxed); };
}

std::string ExploreTasks::encoded(ExploreFindings findings) {
  model_.on_step = nullptr;
  findings.coverage = model_.coverage;
  model_.coverage.examples.clear();
  return cluster::encode(findings);
}

std::string ExploreTasks::search(std::uint64_t seed, double seconds, WorkerCounters& counters) {
  const Stopwatch clock;
  count_steps(counters);
  const std::uint64_t mib = options_.memory_mib > 0
                                ? static_cast<std::uint64_t>(options_.memory_mib)
                                : default_memory_mib();
  double measured = -1;
  const auto poll = [&](const explore::SearchResult& so_far, std::size_t growth) -> std::string {
    counters.states = so_far.states;
    ++counters.beats;
    const double now = clock.seconds();
    if (now >= seconds) return "the time limit was reached";
    if (counters.stop) return "it was interrupted";
    if (now < measured + 0.005) return {};
    measured = now;
    if (resident_bytes() + growth <= mib << 20) return {};
    return fmt::format("the memory limit of {} MiB was reached", mib);
  };
  explore::SearchResult result = explore::search(
      model_, {search_bounds(options_), static_cast<std::uint32_t>(options_.depth), seed, poll});
  counters.states = result.states;
  return encoded({result.counterexample ? text_of(model_, *result.counterexample) : "",
                  result.depth, result.constrained, std::move(result.omissions),
                  std::move(result.remarks), std::move(result.leads_to)});
}

std::string ExploreTasks::walk(std::uint64_t seed, WorkerCounters& counters) {
  count_steps(counters);
  const explore::Bounds bounds = walk_bounds(options_);
  if (!guide_) {
    model_.watch_sometimes();
    guide_.emplace(model_, seed, bounds);
  }
  ExploreFindings findings;
  const std::uint64_t before = counters.beats;
  const auto new_steps = [&] {
    const std::uint64_t known = std::exchange(findings.steps, counters.beats - before);
    return static_cast<std::int64_t>(findings.steps - known);
  };
  const explore::Trial trial = explore::walk(model_, seed, bounds);
  if (trial.violation)
    findings.schedule = text_of(model_, trial.schedule);
  else if (walks_++ % kRepeatedWalks == 0)
    findings.is_nondeterministic = explore::walk(model_, seed, bounds).digest != trial.digest;
  guided_steps_due_ += kGuidedSteps * new_steps();
  for (; guided_steps_due_ > 0 && !findings.failed() && !counters.stop; ++findings.rollouts) {
    if (const auto failure = guide_->roll_out())
      findings.schedule = text_of(model_, failure->schedule);
    guided_steps_due_ -= new_steps();
  }
  return encoded(std::move(findings));
}

}  // namespace ovid::app
