#include "app/commands/explore/exploration.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/workload.hpp"
#include "app/commands/explore/explore_report.hpp"
#include "app/commands/explore/findings.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/interruption.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "verify/explore/application/settling.hpp"
#include "verify/explore/application/unrolled.hpp"
#include "verify/explore/search.hpp"
#include "verify/explore/shrink.hpp"

namespace ovid::app {
namespace {

constexpr double kSearchShare = 0.1;  ///< of the time, when walks follow
constexpr double kShortSearchSecondsMax = 3;
/// The search of an application has few faults to try, and so is more likely to finish.
constexpr double kApplicationSearchShare = 0.5;
constexpr double kShrinkSecondsMax = 60;
/// The report of a livelock is due at twice the time limit, so its shrinking ends at this multiple.
constexpr double kLivelockTimeFactor = 1.7;
/// A run that is still settling at the time limit may be a livelock. It gets as long again for its
/// verdict, and at least this.
constexpr double kOvertimeSecondsMin = 10;
/// After Ctrl-C, a shorter counterexample gets this long to be confirmed, and again to be traced.
constexpr double kInterruptedReportSeconds = 2;
constexpr double kNever = std::numeric_limits<double>::max();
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
                 : options.exhaustive || options.walks >= 0 ? kNever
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
    if (const Interpreter* const interpreter = interpreter_of(options_.kinds);
        interpreter && options_.strict)
      if (const std::string text = interpreter->unimported_checks(); !text.empty())
        report_.warn(base::warning("unlisted-check", text));
    return report_pass(checks + refused_story_calls(coverage_) +
                       uncancelled_workflows(model_, coverage_));
  }

  Searched search_for_failure() {
    const std::optional<int> status = look_for_failure();
    return {status, coverage_, summary_, is_complete_};
  }

 private:
  /// Returns the exit status after reporting a failure or an interruption.
  std::optional<int> look_for_failure() {
    if (!run_search() || (!options_.exhaustive && !interruption_.happened() && !run_walks()))
      return interruption_.happened() && !has_violation_ ? kInterruptedStatus : 1;
    if (!interruption_.happened() && !coverage_.stopped_run.empty()) {
      const std::string text = "no verdict within the time limit: " + coverage_.stopped_run;
      report_.add({explore::kUnjudgedWarning, base::Finding::Severity::Error, text});
      print_result(base::printable_lines(
          fmt::format("{}\n  To see the counterexample, if it is one, try --fuel 1000. If the run "
                      "only needs longer, give more --seconds.\n{}",
                      text, summary_)));
      return 1;
    }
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
    const std::string verdict =
        fmt::format("{} network, {:.2f} s: all invariants held{}", explore::text_of(model_.network),
                    clock_.seconds(), fails ? ", but --strict requires that all code has run" : "");
    print_result(base::printable_lines(
        fmt::format("{}\n{}{}{}{}", count_handlers(model_, coverage_).added_to(verdict), summary_,
                    checks, fmt::join(gaps, "\n"), gaps.empty() ? "" : "\n")));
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
      has_only_stories &= model_.story_of(each) != nullptr || model_.is_second_caller(each);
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
      has_workload |= !model_.has_default_workload(each) && !model_.is_second_caller(each) &&
                      model_.story_of(each) == nullptr;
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
      cancel_if_due(worker);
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
    worker_seconds_ += searching.seconds();
    if (findings.is_cut_short) summary_ += busy_machine_line(delayed_ms_, worker_seconds_);
    for (const auto& [name, line] : findings.leads_to) summary_ += line + "\n";
    return true;
  }

  bool run_walks() {
    const Stopwatch walking;
    std::uint64_t walks = 0, steps = 0, rollouts = 0;
    const auto figures = [&](std::uint64_t taken) {
      return fmt::format("{}, {}", base::counted(walks, "walk"), base::counted(taken, "step"));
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
        show_progress(figures(workers.beats()) + overtime_note());  // Each step is a beat.
        if (clock_.seconds() >= seconds_) workers.stop();
        cancel_if_due(workers);
      };
      while (!findings.failed() && (result = workers.next(tick)) && result->problem.empty()) {
        findings = add(*result);
        ++walks;
        steps += findings.steps;
        rollouts += findings.rollouts;
      }
    }
    progress_.reset();
    report_.fields.update({{"walks", walks}, {"rollouts", rollouts}, {"steps", steps}});
    summary_ += fmt::format("random walks: {} in {:.2f} s, with {}\n", figures(steps),
                            walking.seconds(), base::counted(rollouts, "guided rollout"));
    if (walks > 0) summary_ += describe_walked_values(model_);
    // The walks get only the time that the search has left, so its delays count for them too.
    worker_seconds_ += walking.seconds() * options_.jobs;
    if (clock_.seconds() >= seconds_) summary_ += busy_machine_line(delayed_ms_, worker_seconds_);
    if (!result) return true;
    // A rollout depends on all earlier ones of its worker.
    const bool is_walk = result->problem.empty() && findings.rollouts == 0;
    const std::uint64_t seed = is_walk ? seed_ + result->number : seed_;
    report_.fields["seed"] = seed;
    if (result->problem.empty()) return report_failure(findings, seed);
    return report_.fail(fmt::format("seed {}", seed), result->problem) == 0;
  }

  void cancel_if_due(Workers& workers) {
    const bool is_overdue = clock_.seconds() - seconds_ >= std::max(seconds_, kOvertimeSecondsMin);
    if (interruption_.happened() || (is_overdue && model_.has_applications()))
      workers.cancel(interruption_.happened());
  }

  ExploreFindings add(const Workers::Result& result) {
    auto findings = cluster::decode<ExploreFindings>(result.output).value();
    coverage_.add(findings.coverage);
    delayed_ms_ += findings.delayed_ms;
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
      // If only timers have recurred, the cause lies elsewhere, and shrinking has to find it.
      if (!failure.is_endless)
        seconds = std::max(seconds, std::min(seconds_ / 2, kShrinkSecondsMax));
      deadline_ = clock_.seconds() + 2 * seconds;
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
    deadline_ = kNever;
    return result;
  }

  /// Repeats the failure in this process, and shrinks it. Returns false.
  bool report_failure(const ExploreFindings& findings, std::optional<std::uint64_t> walk) {
    const std::string subject = walk ? fmt::format("seed {}", *walk) : "the search";
    model_.on_step = [this] {
      if (interruption_.happened())
        deadline_ = std::min(deadline_, clock_.seconds() + kInterruptedReportSeconds);
      if (clock_.seconds() >= deadline_) throw explore::Stop();
    };
    try {
      repeat_and_report(findings, walk, subject);
    } catch (const explore::Stop&) {
      progress_.reset();
      has_violation_ = true;
      report_.fail(subject,
                   "a check has failed, but its report was interrupted; the schedule is:\n" +
                       findings.schedule);
    }
    model_.on_step = nullptr;
    return false;
  }

  void repeat_and_report(const ExploreFindings& findings, std::optional<std::uint64_t> walk,
                         const std::string& subject) {
    if (!findings.coverage.nondeterminism.empty()) {
      report_.fail(subject, findings.coverage.nondeterminism);
      return;
    }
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
      return;
    }
    has_violation_ = true;
    const std::size_t scheduled_steps = failure.schedule.steps.size();
    const std::optional<explore::Unrolled> found = explore::unroll_settling(model_, failure);
    const bool is_shortest =
        !walk && model_.followed.empty() && !explore::has_scripted_calls(model_, failure.schedule);
    if (!is_shortest && !failure.schedule.cycle) failure = shrunk(failure);
    // Shrinking may have turned steps of settling into steps of the schedule.
    const std::size_t found_steps = found ? found->length : scheduled_steps;
    const std::string origin = walk || failure.schedule.steps.size() != scheduled_steps
                                   ? fmt::format("shrunk from {}", found_steps)
                               : is_shortest ? "breadth-first"
                                             : "from the search";
    progress_.reset();
    report_violation(options_, model_, failure, walk ? subject : "a schedule", origin, report_);
    if (model_.language && !failure.schedule.cycle)
      for (const std::string& reason : texts_of(model_.language->omissions()))
        print_result(
            base::printable_lines("  note: the schedule may not replay, because " + reason + "\n"));
  }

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
  double deadline_ = kNever;      // of the steps that this process takes for a report
  double worker_seconds_ = 0;     // All workers together have run for this long.
  std::uint64_t delayed_ms_ = 0;  // They have waited for a processor for this long.
  std::uint32_t searched_calls_ = 0;
  bool is_complete_ = false;  // the search
  bool has_violation_ = false;
};

}  // namespace

int run_exploration(const ExploreOptions& options, explore::Model& model, std::uint64_t seed,
                    RunReport& report) {
  return Exploration(options, model, seed, report).run();
}

Searched search_for_failure(const ExploreOptions& options, explore::Model& model,
                            std::uint64_t seed, RunReport& report) {
  return Exploration(options, model, seed, report).search_for_failure();
}

}  // namespace ovid::app
