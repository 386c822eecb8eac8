#include "verify/explore/shrink.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ovid::explore {
namespace {

/// Passes whose cost is quadratic wait for a schedule of at most this length.
constexpr std::size_t kShortSteps = 60;
/// Limits the steps of all attempts to shrink one example. Every successful exploration pays this
/// cost, so the limit is small.
constexpr std::size_t kExampleStepsMax = 20'000;

class Shrinker {
 public:
  using Test = std::function<Trial(const Schedule&)>;
  Shrinker(Test test, Trial failure, const std::function<bool()>& should_continue, std::size_t kept)
      : test_(std::move(test)),
        should_continue_(should_continue),
        kept_(kept),
        best_(std::move(failure)) {}

  Trial run() && {
    for (std::size_t before = 0; std::exchange(before, size()) != size();) {
      remove_kinds();
      remove_runs();
      if (size() == before && size() <= kShortSteps) remove_pairs();
      if (size() == before && size() <= kShortSteps) move_steps();
    }
    return std::move(best_);
  }

 private:
  std::size_t size() const { return best_.schedule.steps.size(); }

  bool attempt(std::vector<Step> steps) {
    if (steps.size() > size() || !should_continue_()) return false;
    Trial trial = test_({best_.schedule.seed, std::move(steps), best_.schedule.settles});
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

}  // namespace

/// Shrinking with few stages of settling is much faster, but may end at a schedule that only needs
/// longer to settle. In that case it starts again with more stages.
Trial shrink(const Model& model, const Trial& failure, const std::function<bool()>& should_continue,
             std::size_t kept) {
  for (const int stages_max : {2, 4, 6, 7, kSettleStages}) {
    // An application has no stages between the first and the last.
    if (model.has_only_applications() && stages_max != 2 && stages_max != kSettleStages) continue;
    const auto test = [&](const Schedule& each) { return run_schedule(model, each, stages_max); };
    Trial trial =
        run_schedule(model, Shrinker(test, failure, should_continue, kept).run().schedule);
    if (trial.violation) return trial;
  }
  return failure;
}

Schedule shrink_example(const Model& model, const Schedule& example, const std::string& name) {
  std::size_t steps = 0;
  const auto test = [&](const Schedule& schedule) {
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
             test, test(example), [&] { return steps < kExampleStepsMax; }, 1)
      .run()
      .schedule;
}

}  // namespace ovid::explore
