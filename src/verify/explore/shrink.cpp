#include "verify/explore/shrink.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "verify/explore/application/settling.hpp"
#include "verify/explore/application/unrolled.hpp"
#include "verify/sim/shrinker.hpp"

namespace ovid::explore {
namespace {

/// Passes whose cost is quadratic wait for a schedule of at most this length.
constexpr std::size_t kShortSteps = 60;
/// An application's steps cost more, and most of them go together with their cause.
constexpr std::size_t kShortApplicationSteps = 20;
/// Limits the steps of all attempts to shrink one example. Every successful exploration pays this
/// cost, so the limit is small.
constexpr std::size_t kExampleStepsMax = 20'000;
constexpr std::uint64_t kQuietFuel = 1000;

class Shrinker {
 public:
  /// Only a trial with fewer steps than the second argument is of use.
  using Test = std::function<Trial(const Schedule&, std::size_t)>;
  Shrinker(Test test, Trial failure, const std::function<bool()>& should_continue, std::size_t kept)
      : test_(std::move(test)),
        should_continue_(should_continue),
        kept_(kept),
        best_(std::move(failure)) {}

  Trial run(std::size_t short_steps = kShortSteps) && {
    for (std::size_t before = 0; std::exchange(before, size()) != size();) {
      remove_kinds();
      remove_faults();
      remove_runs();
      if (size() == before && size() <= short_steps) remove_pairs();
      if (size() == before && size() <= short_steps) move_steps();
    }
    return std::move(best_);
  }

 private:
  std::size_t size() const { return best_.schedule.steps.size(); }

  bool attempt(std::vector<Step> steps) {
    if (steps.size() > size() || !should_continue_()) return false;
    Trial trial = test_({best_.schedule.seed, std::move(steps), best_.schedule.settles}, size());
    if (!trial.violation || trial.schedule.steps.size() >= size()) return false;
    best_ = std::move(trial);
    return true;
  }

  /// Tries the schedule without the steps for which `is_removed(position, step)` is true.
  bool remove(const auto& is_removed) {
    std::vector<Step> steps;
    for (std::size_t i = 0; i < size(); ++i)
      if (const Step& step = best_.schedule.steps[i]; i < kept_ || !is_removed(i, step))
        steps.push_back(step);
    return steps.size() < size() && attempt(std::move(steps));
  }

  void remove_kinds() {
    if (kept_ == 1 && best_.schedule.steps.front().action == Action::StartDisconnected) {
      std::vector<Step> steps = best_.schedule.steps;
      steps.front().action = Action::Start;
      attempt(std::move(steps));
    }
    for (const Action action : {Action::Lose, Action::Disconnect, Action::Restart, Action::Crash,
                                Action::Wait, Action::LateAttempt, Action::Call})
      remove([&](std::size_t, const Step& step) { return step.action == action; });
  }

  /// The first option of an attempt has no fault, and so needs no retry or compensation.
  void remove_faults() {
    for (std::size_t i = size(); i-- > kept_;) {
      if (i >= size()) continue;
      const Step& step = best_.schedule.steps[i];
      if (step.action != Action::EndTask || std::ranges::all_of(step.choices, std::logical_not()))
        continue;
      std::vector<Step> steps = best_.schedule.steps;
      steps[i].choices.clear();
      attempt(std::move(steps));
    }
  }

  void remove_runs() {
    for (std::size_t length = size() / 2; length > 0; length = length > 4 ? length / 2 : length - 1)
      for (std::size_t first = kept_; first < size();)
        if (!remove([&](std::size_t i, const Step&) { return i >= first && i < first + length; }))
          first += length > 4 ? length / 2 : 1;
  }

  void remove_pairs() {
    for (std::size_t one = kept_; one < size(); ++one)
      for (std::size_t other = one + 2; other < size(); ++other)
        remove([&](std::size_t i, const Step&) { return i == one || i == other; });
  }

  /// Puts a later step in the place of an earlier one, or the reverse.
  void move_steps() {
    for (std::size_t removed = kept_; removed < size(); ++removed)
      for (std::size_t moved = kept_; moved < size() && removed < size(); ++moved) {
        if (moved + 1 >= removed && moved <= removed + 1) continue;
        std::vector<Step> steps = best_.schedule.steps;
        steps[removed] = steps[moved];
        steps.erase(steps.begin() + static_cast<std::ptrdiff_t>(moved));
        attempt(std::move(steps));
      }
  }

  const Test test_;
  const std::function<bool()>& should_continue_;
  const std::size_t kept_;
  Trial best_;
};

/// Returns the positions of the calls that come from an application's workload or story.
std::vector<std::size_t> scripted_calls(const Model& model, const Schedule& schedule) {
  std::vector<std::size_t> positions;
  bool is_old = model.upgrades;
  for (std::size_t i = 0; i < schedule.steps.size(); ++i) {
    const Step& step = schedule.steps[i];
    is_old &= step.action != Action::Upgrade;
    if (step.action == Action::Call && model.agents[model.callers[step.subject]].handlers &&
        !model.has_default_workload(step.subject, is_old) && !model.is_second_caller(step.subject))
      positions.push_back(i);
  }
  return positions;
}

/// By caller, this has the scripted requests that a replay takes from the schedule itself.
using Scripts = std::map<Index, std::vector<std::string>>;

Scripts scripts_of(const Model& model, const Schedule& schedule) {
  Scripts scripts;
  for (const std::size_t position : scripted_calls(model, schedule))
    if (const Step& call = schedule.steps[position]; call.id == 0)
      scripts[call.subject].push_back(call.text);
  return scripts;
}

/// Returns whether each caller makes its requests in their order, and unless it `may_skip`, omits
/// only its last ones.
bool follows(const Scripts& part, const Scripts& whole, bool may_skip) {
  for (const auto& [caller, requests] : part) {
    const auto script = whole.find(caller);
    if (script == whole.end()) return false;
    auto next = script->second.begin();
    for (const std::string& request : requests) {
      if (may_skip) next = std::find(next, script->second.end(), request);
      if (next == script->second.end() || *next++ != request) return false;
    }
  }
  return true;
}

/// Returns whether the schedule's calls fail without a race, when the work of each ends before the
/// next one.
bool fails_without_races(const Model& model, const Schedule& schedule) {
  Execution execution(model, schedule.seed);
  execution.make({Action::Start});
  for (const Step& step : schedule.steps)
    if (step.action == Action::Call && execution.take(step) &&
        model.agents[model.callers[step.subject]].handlers)
      settle_application(execution, model.callers[step.subject], entities::Timers::Never,
                         FinalChecks::All, kQuietFuel);
  if (schedule.settles) {
    settle(execution, 1, FinalChecks::All, kQuietFuel);
    execution.finish(FinalChecks::All);
  }
  return execution.violation().has_value();
}

/// The text of a livelock depends on the fuel, of which shrinking has less.
bool is_same_violation(const Trial& one, const Trial& other) {
  if (!has_settled_long(one) || !has_settled_long(other)) return one.violation == other.violation;
  return one.is_endless || other.is_endless ||
         sim::is_same_check(one.violation.value_or(""), other.violation.value_or(""));
}

/// Returns whether the invariants of applications may skip steps of a schedule like this one.
bool may_skip_checks(const Model& model, const Schedule& schedule) {
  if (!model.has_only_applications()) return false;
  Execution execution(model, schedule.seed);
  execution.take_all(schedule);
  return !execution.have_checks_memory();
}

/// A check may rely on a workload's earlier calls, so their absence could cause another failure.
/// Hence the first pass skips none. The second skips one only if the violation stays the same, and
/// still needs a race if it did.
Trial shrink_in_stages(const Model& model, Trial failure, int stages_max,
                       const std::function<bool()>& should_continue, std::size_t kept) {
  // With fewer than all stages, the caller confirms the result.
  const bool skips_checks = stages_max < kSettleStages && may_skip_checks(model, failure.schedule);
  // The steps of settling count as much as the others, and may have the cause of the failure.
  const std::optional<Unrolled> unrolled = unroll_settling(model, failure);
  const Trial original = failure;
  if (unrolled) failure.schedule = unrolled->cause();
  const auto run = [&](const Schedule& schedule, std::size_t size_limit) {
    if (!unrolled || !schedule.settles)
      return run_schedule(model, schedule, stages_max, skips_checks);
    const std::optional<Unrolled> whole = unroll_settling(
        model, {.schedule = schedule, .checks = original.checks, .is_unrolled = true});
    if (!whole || whole->length >= size_limit) return Trial();
    Trial trial = run_schedule(model, whole->cause(), stages_max, skips_checks);
    trial.is_unrolled = true;
    return trial;
  };
  Scripts scripts = scripts_of(model, failure.schedule);
  bool may_skip = false;
  bool needs_race = false;
  const auto test = [&](const Schedule& each, std::size_t size_limit) {
    if (!follows(scripts_of(model, each), scripts, may_skip)) return Trial();
    Trial trial = run(each, size_limit);
    const bool is_other = may_skip && trial.violation &&
                          (!is_same_violation(trial, failure) ||
                           (needs_race && fails_without_races(model, trial.schedule)));
    return is_other ? Trial() : trial;
  };
  if (has_scripted_calls(model, failure.schedule)) {
    failure = Shrinker(test, failure, should_continue, kept).run(0);
    // A final check that fails without any call expects the result of all of them.
    may_skip = !fails_without_races(model, {failure.schedule.seed, {}, failure.schedule.settles});
  }
  if (may_skip) {
    for (const std::size_t position : scripted_calls(model, failure.schedule))
      failure.schedule.steps[position].id = 0;
    scripts = scripts_of(model, failure.schedule);
    needs_race = !fails_without_races(model, failure.schedule);
  }
  failure = Shrinker(test, failure, should_continue, kept)
                .run(model.has_only_applications() ? kShortApplicationSteps : kShortSteps);
  return unrolled && failure.schedule.steps.size() == unrolled->length ? original : failure;
}

}  // namespace

bool reproduces(const Execution& execution, const Trial& failure) {
  if (execution.recurrence.empty())
    return execution.violation() == failure.violation && failure.recurrence.empty();
  return fails_same_check(execution, failure);
}

bool fails_same_check(const Execution& execution, const Trial& failure) {
  return sim::is_same_check(execution.violation().value_or(""), failure.violation.value_or(""));
}

bool has_scripted_calls(const Model& model, const Schedule& schedule) {
  return !scripted_calls(model, schedule).empty();
}

/// Shrinking with few stages of settling is much faster, but may end at a schedule that only needs
/// longer to settle. In that case it starts again with more stages.
Trial shrink(const Model& model, const Trial& failure, const std::function<bool()>& should_continue,
             std::size_t kept) {
  for (const int stages_max : {2, 4, 6, 7, kSettleStages}) {
    // An application has no stages between the first and the last.
    if (model.has_only_applications() && stages_max != 2 && stages_max != kSettleStages) continue;
    const Trial shorter = shrink_in_stages(model, failure, stages_max, should_continue, kept);
    Trial trial = run_schedule(model, shorter.schedule);
    trial.is_unrolled = shorter.is_unrolled;
    if (trial.violation) return trial;
  }
  return failure;
}

Schedule shrink_example(const Model& model, const Schedule& example, const std::string& name) {
  std::size_t steps = 0;
  const auto test = [&](const Schedule& schedule, std::size_t /*size_limit*/) {
    model.watch_sometimes();
    Execution execution(model, schedule.seed);
    for (const Step& step : schedule.steps) {
      ++steps;
      if (execution.take(step) && model.coverage.sometimes[name])
        return Trial{execution.schedule(), name};
    }
    return Trial{schedule};
  };
  return Shrinker(
             test, test(example, 0), [&] { return steps < kExampleStepsMax; }, 1)
      .run()
      .schedule;
}

}  // namespace ovid::explore
