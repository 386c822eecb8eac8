#include "verify/explore/application/repeated_steps.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "verify/explore/application/handlers.hpp"

namespace ovid::explore {
namespace {

/// Go iterates over a map of two keys in the other order only one time in eight, so a step needs
/// many repetitions. Each further step of a shape gets a quarter as many, but at least one.
constexpr std::uint64_t kGoRepetitionsMax = 48;
constexpr std::uint64_t kRepeatedStepsOfShape = 8;
/// Of the later steps of a shape, one in so many is repeated once.
constexpr std::uint64_t kLateRepetitionOdds = 16;
constexpr std::uint64_t kSampledStepsOfShape = 2;
constexpr std::size_t kShapeSizes = 8;
constexpr std::size_t kHashedEntriesMax = 256;
constexpr std::size_t kOutcomesBytesMax = std::size_t{32} << 20;
/// A worker may read a coarse clock, which lags by a tick of the kernel.
constexpr std::chrono::milliseconds kClockLagMax{20};

std::size_t commas_in(std::string_view json) {
  return static_cast<std::size_t>(std::ranges::count(json, ','));
}

/// Steps of one shape are likely to take the same branches, and to have maps of the same sizes.
std::string step_shape(const entities::Event& event, std::string_view state,
                       const entities::Outcome& outcome) {
  const std::size_t input = commas_in(event.arguments) + commas_in(entities::without_record(state));
  const std::size_t output = commas_in(entities::without_record(outcome.state)) +
                             commas_in(outcome.text) + outcome.sends.size() +
                             outcome.timers.size() + outcome.tasks.size() +
                             outcome.cancellations.size() + outcome.table_changes.size();
  // A workflow's branch shows in the place of its next await.
  const std::string awaited = outcome.awaited.value_or("");
  const std::string place = awaited.substr(std::min(awaited.rfind('('), awaited.size()));
  return fmt::format("{} {} {} {} {} {}", event.entity.type, event.method, place,
                     static_cast<int>(outcome.end), input % kShapeSizes, output % kShapeSizes);
}

/// Runs handlers and bodies in the child that shares no global variables with their first runs.
class InSecondChild final : public entities::Decorator {
 public:
  explicit InSecondChild(const std::shared_ptr<workers::WorkerApplication>& code)
      : Decorator(code), code_(*code) {}

  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override {
    return code_.handle_in(workers::WorkerApplication::Child::Second, event, state, environment);
  }

  entities::AttemptRun run_with_fakes(const entities::TaskAttempt& attempt,
                                      const entities::FakeStates& fakes,
                                      entities::Environment& environment) override {
    return code_.attempt_in(workers::WorkerApplication::Child::Second, attempt, fakes, environment);
  }

 private:
  workers::WorkerApplication& code_;
};

}  // namespace

RepeatedSteps::RepeatedSteps(const std::shared_ptr<workers::WorkerApplication>& code,
                             ApplicationChecks& checks)
    : code_(*code),
      checks_(checks),
      determinism_(
          std::make_shared<InSecondChild>(code),
          [this](const auto& event, const auto& first, const auto& second) {
            report(nondeterminism_text(code_.schema(), event, first, second));
          },
          entities::RequestTexts::Compared) {}

entities::Outcome RepeatedSteps::handle(const entities::Event& event,
                                        const entities::StoredState* state,
                                        entities::Environment& environment) {
  using End = entities::Outcome::End;
  if (outcomes_bytes_ > kOutcomesBytesMax) {
    outcomes_.clear();
    outcomes_bytes_ = 0;
  }
  std::string inputs = fmt::format("{} {}", environment.level(), cluster::encode(event));
  if (state) {
    // The runs of a simulation reuse revisions, so only the entries identify the tables. Hashing
    // large ones would take too long, so a step with those counts as new.
    const bool is_small = state->tables.count({}) <= kHashedEntriesMax;
    inputs += fmt::format("{} {} {} {}", state->version, fmt::join(state->pending, ","),
                          is_small ? state->tables.digest({}) : outcomes_.size() + 1, state->json);
  }
  // A report runs its failing step many times, and a handler that hangs takes 10 s each time.
  if (const auto known = outcomes_.find(inputs);
      known != outcomes_.end() && known->second.end == End::Failed)
    return known->second;

  entities::RecordingEnvironment answers(environment);
  entities::Outcome outcome =
      checked_outcome(code_.handle(event, state, answers), event, code_.schema());
  answers.detach();
  if (!answers.choices().empty()) inputs += fmt::format("\n{}", fmt::join(answers.choices(), " "));
  if (const agent::StepTime time = answers.peek_time(); answers.has_used_time())
    inputs += fmt::format("\n@{} {}", time.elapsed.count(), time.unix_time.count());
  const auto [known, is_new] = outcomes_.try_emplace(std::move(inputs), outcome);
  if (!is_new) {
    determinism_.compare(event, known->second, outcome);
    return outcome;
  }
  outcomes_bytes_ += known->first.size() + cluster::encode(outcome).size() + sizeof(*known);
  if (outcome.end == End::Failed) return outcome;
  examine_new(step_shape(event, state ? state->json : "", outcome),
              [this, event, stored = state ? std::optional(*state) : std::nullopt, answers,
               outcome]() mutable {
                determinism_.confirm(event, stored ? &*stored : nullptr, answers, outcome);
              });
  return outcome;
}

entities::AttemptRun RepeatedSteps::run_with_fakes(const entities::TaskAttempt& attempt,
                                                   const entities::FakeStates& fakes,
                                                   entities::Environment& environment) {
  entities::RecordingEnvironment answers(environment);
  entities::AttemptRun run = code_.run_with_fakes(attempt, fakes, answers);
  answers.detach();
  if (!run.mistake.empty()) return run;
  examine_new(fmt::format("{} {} {}", attempt.name, static_cast<int>(run.result.end),
                          run.calls.size() % kShapeSizes),
              [this, attempt, fakes, answers, run]() mutable {
                const std::string difference =
                    determinism_.difference_from(attempt, fakes, answers, run);
                if (!difference.empty())
                  report(fmt::format("the task {} is not deterministic in a test: {}",
                                     code_.schema().shown_task(attempt.name), difference));
              });
  return run;
}

void RepeatedSteps::examine_new(const std::string& shape, Repetition repeat) {
  const std::uint64_t number = ++steps_by_shape_[shape];
  std::uint64_t repetitions = number % kLateRepetitionOdds == 0 ? 1 : 0;
  if (number <= kRepeatedStepsOfShape)
    repetitions = workers::is_node_script(code_.name())
                      ? 1
                      : std::max<std::uint64_t>(kGoRepetitionsMax >> 2 * (number - 1), 1);
  for (; repetitions > 0; --repetitions) repeat();
  if (number > kSampledStepsOfShape) return;
  sample_.push_back(std::move(repeat));
  sample_due_ =
      std::chrono::ceil<std::chrono::seconds>(std::chrono::system_clock::now()) + kClockLagMax;
}

void RepeatedSteps::repeat_sample() {
  if (!sample_due_) return;
  const auto left = *sample_due_ - std::chrono::system_clock::now();
  if (left.count() > 0) {
    if (std::exchange(has_waited_, true)) return;
    std::this_thread::sleep_for(
        std::min<std::chrono::nanoseconds>(left, std::chrono::seconds(1) + kClockLagMax));
  }
  sample_due_.reset();
  code_.end_child(workers::WorkerApplication::Child::Second);
  // In the reverse order, a handler finds the globals that only later ones had set.
  for (auto each = sample_.rbegin(); each != sample_.rend(); ++each) (*each)();
}

void RepeatedSteps::report(const std::string& difference) const {
  checks_.give_up(
      difference +
      (workers::is_node_script(code_.name())
           ? "\n  In JavaScript, avoid Date, performance.now and Math.random, and variables of a "
             "module."
           : "\n  In Go, avoid time.Now, math/rand and variables of a package, and sort the keys "
             "of a map before you range over it."));
}

}  // namespace ovid::explore
