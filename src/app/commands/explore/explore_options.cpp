#include "app/commands/explore/explore_options.hpp"

#include <limits>

#include <fmt/format.h>

#include "app/commands/sim/seed_runs.hpp"
#include "verify/explore/model.hpp"

namespace ovid::app {
namespace {

void declare_for_applications(CLI::App& explore, ExploreOptions& options) {
  add_integer(explore, "--jumps", options.jumps, 0, std::numeric_limits<int>::max(),
              "most jumps of an application's clock in a schedule")
      .shown_default("1 in a search; any in a walk");
  add_integer(explore, "--attempts", options.attempts, 1, explore::kAttemptsMax,
              "most attempts of a task that uses fakes of outside services")
      .shown_default(std::to_string(explore::kDefaultAttempts));
  add_integer(explore, "--preemptions", options.preemptions, 0, explore::kPreemptionsMax,
              "most times in a schedule that other steps run between two calls of one attempt")
      .shown_default(std::to_string(explore::kDefaultPreemptions));
  add_integer(explore, "--fuel", options.fuel, 1, std::numeric_limits<int>::max(),
              "about how many steps an application may take to finish its pending work")
      .shown_default(std::to_string(entities::kDefaultFuel));
  add_text(
      explore, "--upgrade-from", "DIRECTORY", options.upgrade_from,
      "begin with the applications' previous code from this directory, and switch at any step");
  add_flag(explore, "--strict", options.strict,
           "fail if a handler, task or await of an application never ran, or never succeeded; "
           "with --replay, search other orders if the schedule no longer fits");
  add_flag(explore, "--default-workload", options.default_workload,
           "invent an application's calls, even if it has a story or a workload");
  add_flag(explore, "--vary", options.vary,
           "also search around an application's story: repeat its calls, use other keys and "
           "numbers, cancel workflows, and invent calls with its values");
  add_flag(explore, "--unreduced", options.unreduced,
           "search an application without reductions, and without raising the bounds");
}

}  // namespace

void declare_explore(CLI::App& explore, ExploreOptions& options) {
  constexpr int kMax = std::numeric_limits<int>::max();
  add_text(explore, "file", "FILE", options.file, "service file").required();
  add(explore, "--network", "ordered|unreliable",
      take_choice<std::string>(options.network,
                               {{"ordered", "ordered"}, {"unreliable", "unreliable"}}),
      "ordered: Ovid's contract; unreliable: messages are also lost, repeated and reordered")
      .shown_default("ordered");
  add_flag(explore, "--exhaustive", options.exhaustive,
           "search breadth-first until all states within the bounds are visited; no random walks");
  add_real(explore, "--seconds", options.seconds, 0.1, 1e7, "time limit")
      .shown_default("10; none with --exhaustive or --walks");
  add_integer(explore, "--calls", options.calls, 0, kMax, "most calls in a schedule")
      .shown_default(
          "2 in a search, or as many as a budget allows for an application; all of a story; any in "
          "a walk");
  add_integer(explore, "--timers", options.timers, 0, kMax, "most timers that fire in a schedule")
      .shown_default("any, except in the search of an application");
  add_integer(explore, "--restarts", options.restarts, 0, kMax, "most restarts in a schedule")
      .shown_default("0 in a search; any in a walk");
  add_integer(explore, "--disconnects", options.disconnects, 0, kMax,
              "most broken channels in a schedule")
      .shown_default("0 in a search; any in a walk");
  add_integer(explore, "--crashes", options.crashes, 0, kMax,
              "most agents that crash and never restart");
  add_flag(explore, "--ordered-timers", options.ordered_timers,
           "the timers of one agent fire only in an order that their durations allow");
  add_integer(explore, "--depth", options.depth, 1, kMax, "most steps in a schedule of the search")
      .shown_default("any");
  add_integer(explore, "--in-flight", options.in_flight, 1, kMax,
              "most messages in one channel during the search")
      .shown_default("any");
  declare_for_applications(explore, options);
  add_integer(explore, "--callers", options.callers, 1, 100,
              "callers of each agent that takes calls");
  add_integer(explore, "--memory-mib", options.memory_mib, 1, kMax, "memory limit of the search")
      .shown_default("half of the machine's");
  add_integer(explore, "--walks", options.walks, 0, kMax, "stop after this many random walks")
      .shown_default("any");
  add_text(explore, "--seed", "NUMBER", options.seed, "seed of the search and of the first walk");
  add_text(explore, "--seeds", "FIRST..LAST", options.seeds,
           "after the search, run one random walk for each of these seeds")
      .excludes("--seed")
      .excludes("--walks")
      .excludes("--exhaustive");
  add_integer(explore, "--jobs", options.jobs, 1, 256, "number of parallel walks")
      .shown_default("one for each core");
  add_text(explore, "--replay", "FILE", options.replay,
           "run a schedule that --save wrote, and print its trace; a recording (*.ovr) is "
           "for ovid draw");
  add_text(explore, "--save", "FILE", options.save, "where to save a counterexample's schedule")
      .shown_default("a temporary file");
  add_text(explore, "--record", "FILE", options.record,
           "where to record a counterexample or a replay; view it with ovid draw");
  add_text(explore, "--examples", "DIRECTORY", options.examples,
           "where to save an example schedule for each sometimes check")
      .shown_default("a temporary one");
  add_flag(explore, "--json", options.json, "print the result as one JSON object");
  add_flag(explore, "--serve", options.serve, "step through the schedules in a browser");
  add_integer(explore, "--port", options.port, 0, 65535, "port of --serve, on 127.0.0.1")
      .shown_default("any free one");
}

std::optional<std::string> choose_walks(ExploreOptions& options) {
  if (options.seed.find("..") != std::string::npos) options.seeds = options.seed;
  if (options.seeds.empty()) return std::nullopt;
  SeedRange range;
  if (auto wrong = choose_seed_range({}, options.seeds, range)) return wrong;
  if (range.last - range.first >= std::numeric_limits<int>::max())
    return fmt::format("--seeds has more than {} seeds", std::numeric_limits<int>::max());
  options.seed = std::to_string(range.first);
  options.walks = static_cast<int>(range.last - range.first) + 1;
  return std::nullopt;
}

}  // namespace ovid::app
