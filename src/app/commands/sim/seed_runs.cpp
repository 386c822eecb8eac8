#include "app/commands/sim/seed_runs.hpp"

#include <limits>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::app {
namespace {

/// What a worker sends for one seed.
struct SeedResult {
  sim::Verdict verdict{};
  Interpreter::Checked checked{};

  static auto fields(auto& self) {
    auto& coverage = self.verdict.coverage;
    return std::tie(self.verdict.violation, self.verdict.trace_hash, self.verdict.delivered,
                    self.verdict.faults, coverage.operations, coverage.states, coverage.warnings,
                    coverage.skipped, coverage.liveness, coverage.handlers, self.checked);
  }
};

void add_verdict(SeedRuns& sum, const sim::Verdict& verdict) {
  const auto add_counts = [&](auto counts) {
    for (const auto& [name, count] : verdict.coverage.*counts)
      (sum.coverage.*counts)[name] += count;
  };
  add_counts(&sim::Coverage::states);
  add_counts(&sim::Coverage::warnings);
  add_counts(&sim::Coverage::skipped);
  add_counts(&sim::Coverage::liveness);
  for (const auto& [type, encoded] : verdict.coverage.handlers)
    sum.handlers[type].add(cluster::decode<entities::HandlerCoverage>(encoded).value());
  sum.coverage.operations += verdict.coverage.operations;
  sum.hash = (sum.hash ^ verdict.trace_hash) * 0x100000001b3;  // FNV-1a's step
  sum.delivered += verdict.delivered;
  sum.faults += verdict.faults;
  ++sum.seeds;
}

}  // namespace

std::optional<SeedRange> read_seeds(std::string_view text) {
  const std::size_t dots = text.find("..");
  const auto seed = [](std::string_view one) {
    return base::read_integer<std::uint64_t>(one, 0, std::numeric_limits<std::uint64_t>::max());
  };
  const auto first = seed(text.substr(0, dots));
  const auto last = dots == std::string_view::npos ? first : seed(text.substr(dots + 2));
  if (!first || !last || *first > *last) return std::nullopt;
  return SeedRange{*first, *last};
}

std::optional<std::string> choose_seed_range(const std::string& seed, const std::string& seeds,
                                             SeedRange& into) {
  const std::string& typed = seed.empty() ? seeds : seed;
  const auto range = read_seeds(typed);
  if (!range)
    return fmt::format("{} {} is not a seed in 0..{} or a range of them, first..last",
                       seed.empty() ? "--seeds" : "--seed", typed,
                       std::numeric_limits<std::uint64_t>::max());
  into = *range;
  return std::nullopt;
}

std::string single_seed_note(const std::string& seeds) {
  const auto range = read_seeds(seeds);
  if (!range || range->first < 2 || seeds.find("..") != std::string::npos) return {};
  return fmt::format("note: --seeds {0} runs only seed {0}; to run {0} seeds, use --seeds 1..{0}\n",
                     range->first);
}

SeedRuns run_seeds(const SeedRange& range, int jobs,
                   const std::function<sim::Verdict(std::uint64_t)>& run,
                   const std::function<void(std::uint64_t)>& tell, Interpreter* interpreter) {
  const auto task = [&](std::uint64_t number, WorkerCounters& /*counters*/) {
    const std::uint64_t seed = range.first + number;
    if (!interpreter) return cluster::encode(SeedResult{run(seed)});
    std::vector<sim::Verdict> verdicts;
    const auto checked =
        interpreter->check_seed(seed, [&] { return verdicts.emplace_back(run(seed)).violation; });
    return cluster::encode(SeedResult{verdicts.front(), checked});
  };
  Workers workers({"seeds", range.last - range.first, jobs, task, interpreter});
  SeedRuns sum;
  const auto tick = [&] {
    if (tell) tell(sum.seeds);
  };
  while (const auto result = workers.next(tick)) {
    const auto [verdict, checked] = result->problem.empty()
                                        ? cluster::decode<SeedResult>(result->output).value()
                                        : SeedResult{{}, {result->problem}};
    add_verdict(sum, verdict);
    if (!verdict.violation && checked.problem.empty()) continue;
    workers.stop();
    sum.failed = range.first + result->number;
    sum.failure = verdict;
    sum.problem = checked.problem;
    if (interpreter && sum.problem.empty())
      sum.problem = interpreter->repeat_seed([&] { return run(*sum.failed).violation; },
                                             *verdict.violation, checked.steps);
    break;
  }
  return sum;
}

}  // namespace ovid::app
