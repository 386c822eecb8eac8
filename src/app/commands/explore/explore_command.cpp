#include "app/commands/explore/explore_command.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <limits>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "app/commands/explore/explore_report.hpp"
#include "app/commands/explore/explore_serve.hpp"
#include "app/commands/explore/workers.hpp"
#include "cli/results.hpp"
#include "cluster/layout/codec.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "explore/search.hpp"
#include "explore/shrink.hpp"
#include "os/files.hpp"
#include "server/options/configuration_file.hpp"

namespace ovid::app {
namespace {

constexpr double kExploreSeconds = 10;
constexpr double kSearchShare = 0.1;  ///< of the time, when walks follow
constexpr double kShortSearchSecondsMax = 3;
constexpr double kShrinkSecondsMax = 60;
constexpr std::uint64_t kRepeatedWalks = 32;  ///< one in so many runs twice
constexpr explore::Bounds kSearchBounds{.calls = 2, .restarts = 0, .disconnects = 0};
constexpr int kInterruptedStatus = 130;

class Stopwatch {
 public:
  double seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
  }

 private:
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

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

/// What a worker tells its parent.
struct Findings {
  std::string schedule{};  ///< that fails
  // Of a search.
  std::uint32_t depth = 0;
  bool constrained = false;
  explore::Reasons omissions{};
  explore::Reasons remarks{};
  std::map<std::string, std::string> leads_to{};
  // Of walks.
  bool is_nondeterministic = false;
  explore::Coverage coverage{};

  static auto fields(auto& self) {
    return std::tie(self.schedule, self.depth, self.constrained, self.omissions, self.remarks,
                    self.leads_to, self.is_nondeterministic, self.coverage);
  }
};

bool is_failure(const Workers::Result& result) {
  const auto findings = cluster::decode<Findings>(result.output);
  return !findings || !findings->schedule.empty() || findings->is_nondeterministic;
}

std::vector<std::string> texts_of(const explore::Reasons& reasons) {
  std::vector<std::string> texts;
  for (const auto& [reason, agents] : reasons)
    texts.push_back(agents.empty() ? reason
                                   : fmt::format("{} ({})", reason, fmt::join(agents, ", ")));
  return texts;
}

class Exploration {
 public:
  Exploration(const ExploreOptions& options, explore::Model& model, std::uint64_t seed)
      : options_(options),
        model_(model),
        seed_(seed),
        seconds_(options.seconds >= 0                       ? options.seconds
                 : options.exhaustive || options.walks >= 0 ? std::numeric_limits<double>::max()
                                                            : kExploreSeconds) {}

  int run() {
    const std::string checks = describe_checks(model_);
    if (!run_search() || (!options_.exhaustive && !interruption_.happened() && !run_walks()))
      return interruption_.happened() && !has_violation_ ? kInterruptedStatus : 1;
    if (interruption_.happened()) {
      print_result(summary_ + "interrupted; no invariant has failed so far\n");
      return kInterruptedStatus;
    }
    std::vector<std::string> reached;
    std::vector<std::string> unreached;
    for (const auto& [name, held] : model_.coverage.sometimes)
      (held ? reached : unreached).push_back(name);
    if (!unreached.empty()) {
      print_result(base::printable_lines(
          fmt::format("the exploration violates a sometimes check: {} never held\n{}",
                      fmt::join(unreached, ", "), summary_)));
      return 1;
    }
    if (!model_.coverage.needed_calls.empty())
      summary_ += fmt::format(
          "held only after further calls: {}\n  Say whether this check allows them, with "
          "further_calls=True or False (C++: allows_further_calls).\n",
          model_.coverage.needed_calls);
    if (!reached.empty())
      summary_ += fmt::format("checked: sometimes {}\n", fmt::join(reached, ", "));
    print_result(base::printable_lines(
        fmt::format("{} network, {:.2f} s: all invariants held\n{}{}",
                    explore::text_of(model_.network), clock_.seconds(), summary_, checks)));
    if (!model_.coverage.has_acted)
      print_error(
          "warning: nothing happened after the start: no agent got a message, a call or a timer\n");
    if (!model_.coverage.has_called && options_.calls != 0 &&
        (options_.calls > 0 || !model_.coverage.has_acted))
      print_error(
          "warning: no calls were made; an agent that other agents send to may need a workload\n");
    if (model_.coverage.has_called && !model_.coverage.has_replied)
      print_error("warning: no request got a reply; check the return routes and the workload\n");
    return 0;
  }

 private:
  explore::Bounds bounds_or(explore::Bounds bounds) const {
    const auto set = [](std::uint32_t& bound, int given) {
      if (given >= 0) bound = static_cast<std::uint32_t>(given);
    };
    set(bounds.calls, options_.calls);
    set(bounds.timers, options_.timers);
    set(bounds.restarts, options_.restarts);
    set(bounds.disconnects, options_.disconnects);
    return bounds;
  }

  std::string bounds_text(bool constrained) const {
    const explore::Bounds bounds = bounds_or(kSearchBounds);
    std::vector<std::string> parts;
    if (!model_.callers.empty())
      parts.push_back(fmt::format("--calls {} --callers {}", bounds.calls, options_.callers));
    if (options_.timers >= 0) parts.push_back(fmt::format("--timers {}", bounds.timers));
    parts.push_back(
        fmt::format("--restarts {} --disconnects {}", bounds.restarts, bounds.disconnects));
    if (options_.depth >= 0) parts.push_back(fmt::format("--depth {}", options_.depth));
    if (constrained) parts.emplace_back("and the constraints");
    return fmt::format("{}", fmt::join(parts, " "));
  }

  /// In a worker.
  void count_steps(WorkerCounters& counters) {
    model_.on_step = [&counters] { counters.steps.fetch_add(1, std::memory_order_relaxed); };
  }
  std::string encoded(Findings findings) const {
    findings.coverage = model_.coverage;
    if (model_.language) findings.coverage.add({model_.language->sometimes()});
    return cluster::encode(findings);
  }

  std::string search_job(WorkerCounters& counters, double seconds) {
    count_steps(counters);
    const std::uint64_t mib = options_.memory_mib > 0
                                  ? static_cast<std::uint64_t>(options_.memory_mib)
                                  : default_memory_mib();
    double measured = -1;
    const auto poll = [&](const explore::SearchResult& so_far, std::size_t growth) -> std::string {
      counters.states = so_far.states;
      ++counters.polls;
      const double now = clock_.seconds();
      if (now >= seconds) return "the time limit was reached";
      if (counters.stop) return "it was interrupted";
      if (now < measured + 0.005) return {};
      measured = now;
      if (resident_bytes() + growth <= mib << 20) return {};
      return fmt::format("the memory limit of {} MiB was reached", mib);
    };
    explore::SearchResult result = explore::search(
        model_,
        {bounds_or(kSearchBounds), static_cast<std::uint32_t>(options_.depth), seed_, poll});
    counters.states = result.states;
    return encoded({result.counterexample ? text_of(model_, *result.counterexample) : "",
                    result.depth, result.constrained, std::move(result.omissions),
                    std::move(result.remarks), std::move(result.leads_to)});
  }

  /// False after reporting a failure.
  bool run_search() {
    const double seconds =
        options_.exhaustive ? seconds_ : std::min(seconds_ * kSearchShare, kShortSearchSecondsMax);
    Workers worker(1, model_.language,
                   [&](int, WorkerCounters& counters) { return search_job(counters, seconds); });
    const auto progress = [&] {
      show_progress(base::counted(worker.sum(&WorkerCounters::states), "state"));
      return true;
    };
    const Workers::Result result = worker.wait(interruption_, progress, is_failure).front();
    show_progress({});
    if (is_failure(result)) return report_failure("the search", result, std::nullopt);
    const Findings findings = add(result);
    summary_ = fmt::format(
        "search: {}, depth {}; {}\n", base::counted(worker.sum(&WorkerCounters::states), "state"),
        findings.depth,
        findings.omissions.empty()
            ? "complete within " + bounds_text(findings.constrained)
            : fmt::format("not exhaustive: {}", fmt::join(texts_of(findings.omissions), "; ")));
    for (const std::string& remark : texts_of(findings.remarks)) summary_ += "  " + remark + "\n";
    for (const auto& [name, line] : findings.leads_to) summary_ += line + "\n";
    return true;
  }

  std::string walk_job(int worker, WorkerCounters& counters) {
    count_steps(counters);
    Findings findings;
    for (auto number = static_cast<std::uint64_t>(worker);
         number < static_cast<std::uint64_t>(options_.walks) && !counters.stop;
         number += static_cast<std::uint64_t>(options_.jobs)) {
      counters.seed = seed_ + number;
      const explore::Trial trial = explore::walk(model_, counters.seed, bounds_or({}));
      if (trial.violation)
        findings.schedule = text_of(model_, trial.schedule);
      else if (counters.walks++ % kRepeatedWalks == 0 &&
               explore::walk(model_, counters.seed, bounds_or({})).digest != trial.digest)
        findings.is_nondeterministic = true;
      if (trial.violation || findings.is_nondeterministic) break;
    }
    return encoded(std::move(findings));
  }

  bool run_walks() {
    const Stopwatch walking;
    Workers workers(options_.jobs, model_.language, [&](int number, WorkerCounters& counters) {
      return walk_job(number, counters);
    });
    const auto figures = [&] {
      return fmt::format("{}, {}", base::counted(workers.sum(&WorkerCounters::walks), "walk"),
                         base::counted(workers.sum(&WorkerCounters::steps), "step"));
    };
    const auto progress = [&] {
      show_progress(figures());
      return clock_.seconds() < seconds_;
    };
    const std::vector<Workers::Result> results = workers.wait(interruption_, progress, is_failure);
    show_progress({});
    std::map<std::uint64_t, const Workers::Result*> failures;  // by seed
    for (std::size_t i = 0; i < results.size(); ++i)
      if (is_failure(results[i]))
        failures[workers.counters(i).seed] = &results[i];
      else
        add(results[i]);
    summary_ += fmt::format("random walks: {} in {:.2f} s\n", figures(), walking.seconds());
    if (failures.empty()) return true;
    const auto [seed, result] = *failures.begin();
    return report_failure(fmt::format("seed {}", seed), *result, seed);
  }

  Findings add(const Workers::Result& result) {
    Findings findings = cluster::decode<Findings>(result.output).value();
    model_.coverage.add(findings.coverage);
    return findings;
  }

  explore::Trial repeat(const explore::Schedule& schedule) const {
    if (!schedule.cycle) return explore::run_schedule(model_, schedule);
    const explore::LassoVerdict verdict = explore::verify_lasso(model_, schedule);
    return verdict.is_violation ? explore::Trial{schedule, verdict.text} : explore::Trial();
  }

  /// Repeats the failure in this process, and shrinks that of a walk. Returns false.
  bool report_failure(const std::string& subject, const Workers::Result& result,
                      std::optional<std::uint64_t> walk) {
    const auto findings = cluster::decode<Findings>(result.output);
    if (!findings) {
      print_result(fmt::format("{}: {}\n", subject, result.problem));
      return false;
    }
    if (model_.language) {  // only to learn whether the schedule uses state that no replay restores
      model_.language->begin_search(model_);
      model_.language->set_searching(false);
    }
    explore::Trial failure;
    if (const auto parsed = explore::parse_schedule(model_, findings->schedule);
        const auto* schedule = std::get_if<explore::Schedule>(&parsed))
      failure = walk ? explore::walk(model_, *walk, bounds_or({})) : repeat(*schedule);
    if (!failure.violation) {
      print_result(base::printable_lines(fmt::format(
          "{}: {} is not deterministic: a schedule does not repeat\n  Use no clock, no random "
          "numbers and no state but those that Ovid provides. Checks must not change agents.\n",
          subject,
          findings->is_nondeterministic ? "an agent or a workload" : "an agent or a check")));
      return false;
    }
    has_violation_ = true;
    const std::string origin =
        walk ? fmt::format("shrunk from {}", failure.schedule.steps.size()) : "breadth-first";
    const Stopwatch shrinking;
    const auto go_on = [&] {
      show_progress("shrinking a counterexample");
      return shrinking.seconds() < kShrinkSecondsMax && !interruption_.happened();
    };
    if (walk) failure = explore::shrink(model_, failure, go_on);
    show_progress({});
    report_violation(options_, model_, failure, walk ? subject : "a schedule", origin);
    if (model_.language && !failure.schedule.cycle)
      for (const std::string& reason : texts_of(model_.language->omissions()))
        print_result(
            base::printable_lines("  note: the schedule may not replay, because " + reason + "\n"));
    return false;
  }

  /// One line on a terminal; otherwise a line every 5 s. An empty text clears it.
  void show_progress(const std::string& text) {
    const double now = clock_.seconds();
    if (text.empty() && is_terminal_) print_error("\r\x1b[K");
    if (text.empty() || now < shown_ + (is_terminal_ ? 0.2 : 5)) return;
    shown_ = now;
    print_error(is_terminal_ ? fmt::format("\r\x1b[K{:.0f} s: {}", now, text)
                             : fmt::format("{:.0f} s: {}\n", now, text));
  }

  const ExploreOptions& options_;
  explore::Model& model_;
  const std::uint64_t seed_;
  const double seconds_;
  const bool is_terminal_ = isatty(STDERR_FILENO) != 0;
  const Stopwatch clock_;
  Interruption interruption_;
  double shown_ = 0;
  std::string summary_;
  bool has_violation_ = false;
};

int refuse_exploration(const std::string& why) {
  print_error(fmt::format("ovid: {}\n", base::on_one_line(why)));
  return 2;
}

/// Returns the status.
int after_warnings(const explore::Model& model, int status) {
  for (const std::string& each : model.coverage.warnings) print_error("warning: " + each + "\n");
  return status;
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
      .shown_default("2 in a search; any in a walk");
  add_integer(explore, "--timers", options.timers, 0, kMax, "most timers that fire in a schedule")
      .shown_default("any");
  add_integer(explore, "--restarts", options.restarts, 0, kMax, "most restarts in a schedule")
      .shown_default("0 in a search; any in a walk");
  add_integer(explore, "--disconnects", options.disconnects, 0, kMax,
              "most broken channels in a schedule")
      .shown_default("0 in a search; any in a walk");
  add_integer(explore, "--depth", options.depth, 1, kMax, "most steps in a schedule of the search")
      .shown_default("any");
  add_integer(explore, "--callers", options.callers, 1, 100,
              "callers of each agent that takes calls");
  add_integer(explore, "--memory-mib", options.memory_mib, 1, kMax, "memory limit of the search")
      .shown_default("half of the machine's");
  add_integer(explore, "--walks", options.walks, 0, kMax, "stop after this many random walks")
      .shown_default("any");
  add_text(explore, "--seed", "NUMBER", options.seed, "seed of the search and of the first walk");
  add_integer(explore, "--jobs", options.jobs, 1, 256, "number of parallel walks");
  add_text(explore, "--replay", "FILE", options.replay,
           "run a schedule that --save wrote, and print its trace; for a recording (*.ovr), use "
           "ovid replay");
  add_text(explore, "--save", "FILE", options.save, "where to save a counterexample's schedule")
      .shown_default("a temporary file");
  add_text(explore, "--record", "FILE", options.record,
           "where to record a counterexample or a replay; view it with ovid draw");
  add_flag(explore, "--serve", options.serve, "step through the schedules in a browser");
  add_integer(explore, "--port", options.port, 0, 65535, "port of --serve, on 127.0.0.1")
      .shown_default("any free one");
}

int run_explore(const ExploreOptions& options) {
  const auto seed =
      base::read_integer<std::uint64_t>(options.seed, 0, std::numeric_limits<std::uint64_t>::max());
  if (!seed) return refuse_exploration("--seed " + options.seed + " is not a number of 64 bits");
  if (options.exhaustive && (options.walks >= 0 || !options.replay.empty()))
    return refuse_exploration("--exhaustive excludes --walks and --replay");
  if (options.serve && options.exhaustive)
    return refuse_exploration("--exhaustive excludes --serve");
  if (!options.serve && options.port != 0) return refuse_exploration("--port needs --serve");
  auto file = read_offline(options.file, options.kinds);
  auto* const service = std::get_if<config::Configuration>(&file);
  if (!service) return refuse_exploration(options.file + " cannot be used");
  if (!service->is_service() || service->agents.empty())
    return refuse_exploration(options.file + " is not a service file with agents; use ovid sim");
  std::string saved;
  if (!options.replay.empty())
    if (const std::string error = read_file(options.replay, saved, std::size_t{64} << 20);
        !error.empty())
      return refuse_exploration("--replay " + options.replay + ": " + error);
  saved = as_utf8(saved);
  const sim::Delivery network = options.network.empty()        ? explore::network_of(saved)
                                : options.network == "ordered" ? sim::Delivery::Ordered
                                                               : sim::Delivery::Unreliable;
  explore::Model model(std::move(*service), options.kinds, network, options.callers);
  if (options.replay.empty() && options.serve)
    return serve_exploration(options, model, {*seed, {explore::Step()}});
  if (options.replay.empty())
    return after_warnings(model, Exploration(options, model, *seed).run());
  const auto schedule = explore::parse_schedule(model, saved);
  if (const auto* error = std::get_if<std::string>(&schedule))
    return refuse_exploration("--replay " + options.replay + ": " + *error);
  if (options.serve)
    return serve_exploration(options, model, std::get<explore::Schedule>(schedule));
  return after_warnings(model,
                        replay_schedule(options, model, std::get<explore::Schedule>(schedule)));
}

}  // namespace ovid::app
