#include "app/commands/explore/explore_command.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/workload.hpp"
#include "app/commands/explore/explore_report.hpp"
#include "app/commands/explore/explore_serve.hpp"
#include "app/commands/explore/findings.hpp"
#include "app/commands/explore/previous_release.hpp"
#include "app/commands/sim/seed_runs.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/record/format.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/interruption.hpp"
#include "platform/os/invocation.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "verify/explore/application/settling.hpp"
#include "verify/explore/search.hpp"
#include "verify/explore/shrink.hpp"
#include "verify/maelstrom/exec_kind.hpp"

namespace ovid::app {
namespace {

constexpr double kExploreSeconds = 10;
constexpr double kSearchShare = 0.1;  ///< of the time, when walks follow
constexpr double kShortSearchSecondsMax = 3;
/// The search of an application has few faults to try, and so is more likely to finish.
constexpr double kApplicationSearchShare = 0.5;
constexpr double kShrinkSecondsMax = 60;
/// The report of a livelock is due at twice the time limit, so its shrinking ends at this multiple.
constexpr double kLivelockTimeFactor = 1.7;
constexpr double kBusyShare = 0.3;
constexpr int kInterruptedStatus = 130;

std::vector<std::string> texts_of(const explore::Reasons& reasons) {
  std::vector<std::string> texts;
  for (const auto& [reason, agents] : reasons)
    texts.push_back(agents.empty() ? reason
                                   : fmt::format("{} ({})", reason, fmt::join(agents, ", ")));
  return texts;
}

std::string search_progress(const WorkerCounters& counters) {
  const std::string states = base::counted(counters.states, "state");
  if (const std::uint64_t examined = counters.examined; examined > 0)
    return fmt::format("{}; looking for fair cycles, {} examined", states, examined);
  return counters.growing_channel > 0 ? states + "; channels keep growing, try --in-flight 2"
                                      : states;
}

/// Returns a line for the summary, if other programs have taken much of this time.
std::string busy_machine_line(std::uint64_t delayed_ms, double seconds) {
  const double share = static_cast<double>(delayed_ms) / 1000 / seconds;
  if (share < kBusyShare) return {};
  return fmt::format(
      "  the machine was busy: {:.0f} % of the time went to waiting for a processor, so this has "
      "covered less than usual\n",
      100 * std::min(share, 1.0));
}

class Exploration {
 public:
  Exploration(const ExploreOptions& options, explore::Model& model, std::uint64_t seed,
              RunReport& report)
      : options_(options),
        model_(model),
        report_(report),
        seed_(seed),
        seconds_(options.seconds >= 0                       ? options.seconds
                 : options.exhaustive || options.walks >= 0 ? std::numeric_limits<double>::max()
                                                            : kExploreSeconds) {}

  int run() {
    const std::string checks = describe_checks(model_);
    if (const auto status = look_for_failure()) return *status;
    // With --depth 1 the search makes no call, and a few walks may draw only invalid ones.
    if (const std::string rejected = rejected_workload(model_, coverage_);
        !rejected.empty() && options_.depth != 1) {
      report_.add({"not-covered", base::Finding::Severity::Error, rejected});
      print_result(base::printable_lines(rejected + "\n" + summary_));
      return 1;
    }
    return report_pass(checks);
  }

  /// Follows a replay. The calls of one schedule need not cover the code or the `sometimes` checks.
  int run_after_replay() {
    if (const auto status = look_for_failure()) return *status;
    const bool is_judged = !coverage_.has_warning(explore::kUnjudgedWarning);
    print_result(base::printable_lines(fmt::format(
        "other orders, {:.2f} s: all invariants held\n{}", clock_.seconds(), summary_)));
    if (!is_complete_)
      report_.warn(base::warning("incomplete-search",
                                 "the search has not tried every order, so the bug may remain"));
    return is_judged ? 0 : report_.fail("--strict", entities::kUnjudgedWork);
  }

 private:
  /// Returns the exit status after reporting a failure or an interruption.
  std::optional<int> look_for_failure() {
    if (!run_search() || (!options_.exhaustive && !interruption_.happened() && !run_walks()))
      return interruption_.happened() && !has_violation_ ? kInterruptedStatus : 1;
    if (!interruption_.happened()) return std::nullopt;
    print_result(summary_ + "interrupted; no invariant has failed so far\n");
    return kInterruptedStatus;
  }

  /// No check has failed in any schedule. Returns the exit status.
  int report_pass(const std::string& checks) {
    std::vector<std::string> reached;
    std::vector<std::string> unreached;
    for (const auto& [name, held] : coverage_.sometimes)
      (held ? reached : unreached).push_back(name);
    const std::string examples = save_examples(options_, model_, coverage_, report_);
    if (!unreached.empty()) {
      report_.add({"never-held", base::Finding::Severity::Error,
                   fmt::format("{} never held", fmt::join(unreached, ", "))});
      print_result(base::printable_lines(
          fmt::format("the exploration violates a sometimes check: {} never held\n{}",
                      fmt::join(unreached, ", "), advice_on_calls() + summary_ + examples)));
      return 1;
    }
    if (!coverage_.needed_calls.empty())
      summary_ += fmt::format(
          "held only after further calls: {}\n  Say whether this check allows them, with "
          "further_calls=True or False (C++: allows_further_calls).\n",
          coverage_.needed_calls);
    if (!reached.empty())
      summary_ += fmt::format("checked: sometimes {}\n{}", fmt::join(reached, ", "), examples);
    const std::vector<std::string> gaps = coverage_gaps(model_, coverage_);
    const bool fails = options_.strict && !gaps.empty();
    report_.fields["not_covered"] = gaps;
    if (fails)
      report_.add({"not-covered", base::Finding::Severity::Error,
                   fmt::format("{}", fmt::join(gaps, "; "))});
    print_result(base::printable_lines(fmt::format(
        "{} network, {:.2f} s: all invariants held{}{}\n{}{}{}{}", explore::text_of(model_.network),
        clock_.seconds(), fails ? ", but --strict requires that all code has run" : "",
        count_handlers(model_, coverage_).clause(), summary_, checks, fmt::join(gaps, "\n"),
        gaps.empty() ? "" : "\n")));
    if (!coverage_.has_acted)
      report_.warn(base::warning(
          "no-activity",
          "nothing happened after the start: no agent got a message, a call or a timer"));
    if (!coverage_.has_called && options_.calls != 0 &&
        (options_.calls > 0 || !coverage_.has_acted))
      report_.warn(base::warning(
          "no-calls",
          "no calls were made; an agent that other agents send to may need a workload"));
    if (coverage_.has_called && !coverage_.has_replied) report_.warn(no_replies_warning());
    if (coverage_.has_refused && !coverage_.has_returned)
      report_.warn(entities::refused_calls_warning());
    return fails ? 1 : 0;
  }

  /// Returns a line for a `sometimes` check that never held, if every schedule had few calls.
  std::string advice_on_calls() const {
    bool has_only_stories = true;
    for (explore::Index each = 0; each < model_.callers.size(); ++each)
      has_only_stories &= model_.story_of(each) != nullptr;
    if (model_.callers.empty() ||
        (options_.calls < 0 && (has_only_stories || (!options_.exhaustive && options_.walks != 0))))
      return {};
    return fmt::format("  It may need more calls than --calls {} allows.\n", searched_calls_);
  }

  std::string bounds_text(const ExploreFindings& search) const {
    const explore::Bounds bounds = search_bounds(options_);
    std::vector<std::string> parts;
    if (!model_.callers.empty()) parts.push_back(fmt::format("--calls {}", search.calls));
    bool has_workload = false;
    for (explore::Index each = 0; each < model_.callers.size(); ++each)
      has_workload |= !model_.has_default_workload(each) && model_.story_of(each) == nullptr;
    if (has_workload && model_.followed.empty())
      parts.push_back(fmt::format("--callers {}", options_.callers));
    if (search.timers) parts.push_back(fmt::format("--timers {}", *search.timers));
    if (search.has_jumps) parts.push_back(fmt::format("--jumps {}", bounds.jumps));
    if (model_.uses_fakes())
      parts.push_back(
          fmt::format("--attempts {} --preemptions {}", model_.attempts, model_.preemptions));
    if (!model_.has_only_applications())
      parts.push_back(
          fmt::format("--restarts {} --disconnects {}", bounds.restarts, bounds.disconnects));
    if (bounds.crashes > 0) parts.push_back(fmt::format("--crashes {}", bounds.crashes));
    if (model_.orders_timers) parts.emplace_back("--ordered-timers");
    if (options_.depth >= 0) parts.push_back(fmt::format("--depth {}", options_.depth));
    if (options_.in_flight >= 0) parts.push_back(fmt::format("--in-flight {}", options_.in_flight));
    if (search.constrained) parts.emplace_back("and the constraints");
    return fmt::format("{}", fmt::join(parts, " "));
  }

  /// False after reporting a failure.
  bool run_search() {
    if (Workers::assignment() == "walks") return true;
    double seconds = std::min(seconds_ * kSearchShare, kShortSearchSecondsMax);
    if (model_.has_only_applications())
      seconds = (options_.seconds >= 0 ? seconds_ : kExploreSeconds) * kApplicationSearchShare;
    if (options_.exhaustive) seconds = seconds_;
    const auto task = [&](std::uint64_t /*number*/, WorkerCounters& counters) {
      return tasks_.search(seed_, seconds, counters);
    };
    const Stopwatch searching;
    Workers worker({"search", 0, 1, task, interpreter_of(options_.kinds), true});
    const std::atomic<std::uint64_t>& states = worker.first_counters().states;
    const auto result = worker.next([&] {
      show_progress(search_progress(worker.first_counters()) + overtime_note());
      if (interruption_.happened()) worker.stop(true);
    });
    progress_.reset();
    if (!result) return true;
    if (!result->problem.empty()) return report_.fail("the search", result->problem) == 0;
    const ExploreFindings findings = add(*result);
    if (findings.failed()) return report_failure(findings, std::nullopt);
    searched_calls_ = findings.calls;
    is_complete_ = findings.omissions.empty();
    report_.fields["search"] = {{"states", states.load()},
                                {"calls", findings.calls},
                                {"depth", findings.depth},
                                {"complete", findings.omissions.empty()},
                                {"omissions", texts_of(findings.omissions)},
                                {"remarks", texts_of(findings.remarks)},
                                {"leads_to", findings.leads_to}};
    summary_ = fmt::format(
        "search: {}, depth {}; {}\n", base::counted(states, "state"), findings.depth,
        findings.omissions.empty()
            ? "complete within " + bounds_text(findings)
            : fmt::format("not exhaustive: {}", fmt::join(texts_of(findings.omissions), "; ")));
    for (const std::string& remark : texts_of(findings.remarks)) summary_ += "  " + remark + "\n";
    if (findings.is_cut_short && findings.omissions.empty())
      summary_ += "  a deeper search was cut short by the limit of time or memory\n";
    if (findings.is_cut_short)
      summary_ += busy_machine_line(findings.delayed_ms, searching.seconds());
    for (const auto& [name, line] : findings.leads_to) summary_ += line + "\n";
    return true;
  }

  bool run_walks() {
    const Stopwatch walking;
    std::uint64_t walks = 0, steps = 0, rollouts = 0, delayed_ms = 0;
    const auto figures = [&] {
      return fmt::format("{}, {}", base::counted(walks, "walk"), base::counted(steps, "step"));
    };
    std::optional<Workers::Result> result;
    ExploreFindings findings;
    if (options_.walks != 0) {
      const auto task = [&](std::uint64_t number, WorkerCounters& counters) {
        return tasks_.walk(seed_ + number, counters);
      };
      Workers workers({"walks", static_cast<std::uint64_t>(options_.walks) - 1, options_.jobs, task,
                       interpreter_of(options_.kinds), true});
      const auto tick = [&] {
        show_progress(figures() + overtime_note());
        if (interruption_.happened() || clock_.seconds() >= seconds_)
          workers.stop(interruption_.happened());
      };
      while (!findings.failed() && (result = workers.next(tick)) && result->problem.empty()) {
        findings = add(*result);
        ++walks;
        steps += findings.steps;
        rollouts += findings.rollouts;
        delayed_ms += findings.delayed_ms;
      }
    }
    progress_.reset();
    report_.fields.update({{"walks", walks}, {"rollouts", rollouts}, {"steps", steps}});
    summary_ += fmt::format("random walks: {} in {:.2f} s, with {}\n", figures(), walking.seconds(),
                            base::counted(rollouts, "guided rollout"));
    if (walks > 0) summary_ += describe_walked_values(model_);
    if (clock_.seconds() >= seconds_)
      summary_ += busy_machine_line(delayed_ms, walking.seconds() * options_.jobs);
    if (!result) return true;
    // A rollout depends on all earlier ones of its worker.
    const bool is_walk = result->problem.empty() && findings.rollouts == 0;
    const std::uint64_t seed = is_walk ? seed_ + result->number : seed_;
    report_.fields["seed"] = seed;
    if (result->problem.empty()) return report_failure(findings, seed);
    return report_.fail(fmt::format("seed {}", seed), result->problem) == 0;
  }

  ExploreFindings add(const Workers::Result& result) {
    auto findings = cluster::decode<ExploreFindings>(result.output).value();
    coverage_.add(findings.coverage);
    model_.coverage.warnings = coverage_.warnings;
    model_.coverage.livelocks = coverage_.livelocks;
    return findings;
  }

  explore::Trial repeat(const explore::Schedule& schedule) const {
    if (!schedule.cycle) return explore::run_schedule(model_, schedule);
    const explore::LassoVerdict verdict = explore::verify_lasso(model_, schedule);
    return verdict.is_violation ? explore::Trial{schedule, verdict.text} : explore::Trial();
  }

  /// A shorter livelock must be confirmed with all the fuel. That gets half of the time that is
  /// left, and if it needs more, the failure stays as it is.
  explore::Trial shrunk(const explore::Trial& failure) {
    const Stopwatch shrinking;
    double seconds = kShrinkSecondsMax;
    if (explore::has_settled_long(failure)) {
      seconds = std::min(seconds, seconds_ * (kLivelockTimeFactor / 2) - clock_.seconds() / 2);
      model_.on_step = [&] {
        if (shrinking.seconds() >= 2 * seconds || interruption_.happened()) throw explore::Stop();
      };
    }
    explore::Trial result = failure;
    try {
      result = explore::shrink(model_, failure, [&] {
        show_progress("shrinking a counterexample");
        return shrinking.seconds() < seconds && !interruption_.happened();
      });
    } catch (const explore::Stop&) {
      // The result is still the original failure.
    }
    model_.on_step = nullptr;
    return result;
  }

  /// Repeats the failure in this process, and shrinks it. Returns false.
  bool report_failure(const ExploreFindings& findings, std::optional<std::uint64_t> walk) {
    const std::string subject = walk ? fmt::format("seed {}", *walk) : "the search";
    if (!findings.coverage.nondeterminism.empty())
      return report_.fail(subject, findings.coverage.nondeterminism) == 0;
    if (model_.language) {  // only to learn whether the schedule uses state that no replay restores
      model_.language->begin_search(model_);
      model_.language->set_searching(false);
    }
    explore::Trial failure;
    if (const auto parsed = explore::parse_schedule(model_, findings.schedule);
        const auto* schedule = std::get_if<explore::Schedule>(&parsed))
      failure = walk && findings.rollouts == 0 ? explore::walk(model_, *walk, walk_bounds(options_))
                                               : repeat(*schedule);
    if (!failure.violation) {
      report_.fail(
          subject,
          fmt::format(
              "{} is not deterministic: a schedule does not repeat\n  Use no clock, no random "
              "numbers and no state but those that Ovid provides. Checks must not change agents.",
              findings.is_nondeterministic ? "an agent or a workload" : "an agent or a check"));
      return false;
    }
    has_violation_ = true;
    const std::size_t found_steps = failure.schedule.steps.size();
    const bool is_shortest =
        !walk && model_.followed.empty() && !explore::has_scripted_calls(model_, failure.schedule);
    if (!is_shortest && !failure.schedule.cycle) failure = shrunk(failure);
    const std::string origin = walk || failure.schedule.steps.size() < found_steps
                                   ? fmt::format("shrunk from {}", found_steps)
                                   : "breadth-first";
    progress_.reset();
    report_violation(options_, model_, failure, walk ? subject : "a schedule", origin, report_);
    if (model_.language && !failure.schedule.cycle)
      for (const std::string& reason : texts_of(model_.language->omissions()))
        print_result(
            base::printable_lines("  note: the schedule may not replay, because " + reason + "\n"));
    return false;
  }

  /// The time limit does not interrupt settling, because that would drop its verdict.
  std::string overtime_note() const {
    if (!model_.has_applications() || clock_.seconds() < seconds_ + 1) return {};
    return "; pending work has not ended yet, which may be a livelock (a lower --fuel decides "
           "sooner)";
  }

  void show_progress(const std::string& text) {
    if (!progress_) progress_.emplace(true);
    progress_->show(fmt::format("{:.0f} s: {}", clock_.seconds(), text));
  }

  const ExploreOptions& options_;
  explore::Model& model_;
  RunReport& report_;
  ExploreTasks tasks_{options_, model_};
  explore::Coverage coverage_;  // of all workers
  const std::uint64_t seed_;
  const double seconds_;
  const Stopwatch clock_;
  Interruption interruption_;
  std::optional<ProgressLine> progress_;
  std::string summary_;
  std::uint32_t searched_calls_ = 0;
  bool is_complete_ = false;  // the search
  bool has_violation_ = false;
};

int refuse_exploration(const std::string& why) {
  print_error(fmt::format("ovid: {}\n", base::on_one_line(why)));
  return 2;
}

/// Leaves only the applications in the service, since other agents cannot exchange messages with
/// them. Throws base::CannotStart.
explore::Releases prepare_upgrade(config::Configuration& service, const ExploreOptions& options) {
  std::erase_if(service.agents, [&](const auto& each) {
    return kind_of(options.kinds, each.second).application == nullptr;
  });
  if (service.agents.empty()) throw base::CannotStart(options.file + " has no application");
  return load_previous_release(service, options.kinds, options.upgrade_from);
}

void set_replaying(explore::Model& model, bool is_replay) {
  model.is_replay = is_replay;
  for (const explore::Actor& each : model.agents)
    if (each.handlers) each.handlers->is_cached = !is_replay;
}

/// `saved` is the schedule to replay, if there is one.
void configure(explore::Model& model, const ExploreOptions& options, const std::string& saved) {
  set_replaying(model, !options.replay.empty());
  model.reduces = !options.unreduced;
  model.attempts = options.attempts > 0 ? static_cast<std::uint32_t>(options.attempts)
                                        : explore::attempts_in(saved).value_or(model.attempts);
  if (model.is_replay) model.preemptions = explore::preemptions_in(saved);
  if (options.preemptions >= 0) model.preemptions = static_cast<std::uint32_t>(options.preemptions);
  if (options.fuel > 0) model.fuel = static_cast<std::uint64_t>(options.fuel);
  model.orders_timers = options.ordered_timers || explore::orders_timers(saved);
}

/// Limits the exploration of applications to a search of the schedule's calls, with bounds that
/// admit its jumps.
void follow_calls(const explore::Schedule& schedule, ExploreOptions& options,
                  explore::Model& model) {
  std::vector<std::pair<explore::Index, std::string>> calls;
  int jumps = 0;
  for (const explore::Step& step : schedule.steps) {
    if (step.action == explore::Action::Call) calls.emplace_back(step.subject, step.text);
    if (step.action != explore::Action::Wait) continue;
    ++jumps;
    if (const auto seconds = static_cast<std::uint32_t>(std::stoul(step.text));
        std::ranges::count(model.searched_jumps, seconds) == 0)
      model.searched_jumps.push_back(seconds);
  }
  model.follow(calls, schedule.settles);
  if (options.jumps < 0 && jumps > 0) options.jumps = jumps;
  if (options.seconds < 0) options.seconds = kExploreSeconds;
  options.exhaustive = true;
}

/// Returns a line for each handler that has only refused. A saved call may have an outdated id.
std::string refusals_in(const explore::Coverage& coverage) {
  std::string lines;
  for (const auto& [label, covered] : coverage.handlers)
    for (const auto& [name, ends] : covered.handlers)
      if (!ends.has_succeeded)
        lines += fmt::format("always refused: {} ({}) ({})\n", name,
                             base::on_one_line(ends.objection), label);
  return lines;
}

/// With --strict, a search follows a replay that proves nothing. Returns the exit status.
int run_replay(ExploreOptions options, explore::Model& model, const explore::Schedule& schedule,
               RunReport& report) {
  if (Workers::assignment().empty()) {
    const ReplayVerdict verdict = replay_schedule(options, model, schedule, report);
    if (verdict == ReplayVerdict::Violates) return 1;
    if (options.strict && model.coverage.has_warning("rejected-calls"))
      return report.fail("--strict", "the application rejects a saved call; update the schedule");
    if (options.strict) print_result(base::printable_lines(refusals_in(model.coverage)));
    if (verdict == ReplayVerdict::Holds) return 0;
    if (!options.strict && model.has_applications())
      print_result("A regression test needs --strict, which also searches other orders.\n");
    if (!options.strict) return 0;
    print_result("--strict: this replay does not prove a fix, so a search follows\n");
  }
  options.replay.clear();
  set_replaying(model, false);
  const auto crashes =
      std::ranges::count(schedule.steps, explore::Action::Crash, &explore::Step::action);
  options.crashes = std::max(options.crashes, static_cast<int>(crashes));
  if (model.has_only_applications()) follow_calls(schedule, options, model);
  return Exploration(options, model, schedule.seed, report).run_after_replay();
}

/// Turns --seeds into --seed and --walks. Returns the usage error, if any.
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

int run_explore(ExploreOptions options) {
  if (const auto wrong = choose_walks(options)) return refuse_exploration(*wrong);
  const auto seed =
      base::read_integer<std::uint64_t>(options.seed, 0, std::numeric_limits<std::uint64_t>::max());
  if (!seed) return refuse_exploration("--seed " + options.seed + " is not a number of 64 bits");
  if (options.exhaustive && (options.walks >= 0 || !options.replay.empty()))
    return refuse_exploration("--exhaustive excludes --walks and --replay");
  if (options.serve && options.exhaustive)
    return refuse_exploration("--exhaustive excludes --serve");
  if (options.serve && options.json) return refuse_exploration("--json excludes --serve");
  if (!options.serve && options.port != 0) return refuse_exploration("--port needs --serve");
  auto file = read_offline(options.file, options.kinds);
  auto* const service = std::get_if<config::Configuration>(&file);
  if (!service) return refuse_exploration(options.file + " cannot be used");
  if (!service->is_service() || service->agents.empty())
    return refuse_exploration(options.file + " is not a service file with agents; use ovid sim");
  if (maelstrom::has_programs(*service))
    return refuse_exploration(
        "exec: agents cannot be explored, because the state of a process can be neither compared "
        "nor restored; use ovid sim or ovid maelstrom test");
  std::string saved;
  if (!options.replay.empty())
    if (const std::string error = read_file(options.replay, saved, std::size_t{64} << 20);
        !error.empty())
      return refuse_exploration("--replay " + options.replay + ": " + error);
  if (record::is_recording(saved))
    return refuse_exploration(fmt::format(
        "--replay {} is a recording, not a schedule; `{} replay {}` says how to repeat it",
        options.replay, own_program(), shell_word(options.replay)));
  if (Workers::assignment().empty() && !options.json) print_error(single_seed_note(options.seeds));
  saved = as_utf8(saved);
  const sim::Delivery network = options.network.empty()        ? explore::network_of(saved)
                                : options.network == "ordered" ? sim::Delivery::Ordered
                                                               : sim::Delivery::Unreliable;
  explore::Releases previous;
  try {
    if (!options.upgrade_from.empty()) previous = prepare_upgrade(*service, options);
  } catch (const base::CannotStart& error) {
    return refuse_exploration(
        fmt::format("--upgrade-from {}: {}", options.upgrade_from, error.what()));
  }
  // The model runs the functions of stories, whose failures need the report.
  RunReport report(options.json, interpreter_of(options.kinds));
  explore::Model model(std::move(*service), options.kinds, network, options.callers, previous);
  if (model.has_only_applications() && (network != sim::Delivery::Ordered || options.restarts > 0 ||
                                        options.disconnects > 0 || options.crashes > 0))
    return refuse_exploration(
        "--network unreliable, --restarts, --disconnects and --crashes do not apply to an "
        "application, because its entities cannot observe those faults; ovid sim injects them");
  configure(model, options, saved);
  std::variant<explore::Schedule, std::string> parsed = explore::Schedule{*seed, {explore::Step()}};
  if (!options.replay.empty()) parsed = explore::parse_schedule(model, saved);
  if (const auto* error = std::get_if<std::string>(&parsed))
    return refuse_exploration("--replay " + options.replay + ": " + *error);
  const auto& schedule = std::get<explore::Schedule>(parsed);
  if (options.serve) return serve_exploration(options, model, schedule);
  report.warn_of_programs(options.kinds);
  const int status = options.replay.empty() ? Exploration(options, model, *seed, report).run()
                                            : run_replay(options, model, schedule, report);
  for (const base::Finding& each : model.coverage.warnings) report.warn(each);
  return report.finish(status);
}

}  // namespace ovid::app
