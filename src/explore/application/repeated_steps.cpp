#include "explore/application/repeated_steps.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/layout/codec.hpp"
#include "explore/application/handlers.hpp"

namespace ovid::explore {
namespace {

/// Go iterates over a map of two keys in the other order only one time in eight, so a step needs
/// many repetitions. The nth step of a shape gets an nth of these.
constexpr std::uint64_t kRepetitionsMax = 48;
constexpr std::uint64_t kRepeatedStepsOfShape = 8;
/// Of the later steps of a shape, one in so many is repeated once.
constexpr std::uint64_t kLateRepetitionOdds = 4;
constexpr std::uint64_t kSampledStepsOfShape = 2;
constexpr std::size_t kShapeSizes = 8;
constexpr std::size_t kOutcomesBytesMax = std::size_t{32} << 20;
/// A worker may read a coarse clock, which lags by a tick of the kernel.
constexpr std::chrono::milliseconds kClockLagMax{20};

std::size_t commas_in(std::string_view json) {
  return static_cast<std::size_t>(std::ranges::count(json, ','));
}

/// Steps of one shape are likely to take the same branches, and to have maps of the same sizes.
std::string step_shape(const entities::Event& event, std::string_view state,
                       const entities::Outcome& outcome) {
  const std::size_t input = commas_in(event.arguments) + commas_in(state);
  const std::size_t output = commas_in(outcome.state) + commas_in(outcome.text) +
                             outcome.sends.size() + outcome.timers.size() + outcome.tasks.size() +
                             outcome.cancellations.size();
  return fmt::format("{} {} {} {} {}", event.entity.type, event.method,
                     static_cast<int>(outcome.end), input % kShapeSizes, output % kShapeSizes);
}

}  // namespace

entities::Outcome RepeatedSteps::handle(const entities::Event& event,
                                        const entities::StoredState* state,
                                        entities::Environment& environment) {
  using End = entities::Outcome::End;
  if (outcomes_bytes_ > kOutcomesBytesMax) {
    outcomes_.clear();
    outcomes_bytes_ = 0;
  }
  std::string inputs = cluster::encode(event) + (state ? state->json : std::string());
  // A report runs its failing step many times, and a handler that hangs takes 10 s each time.
  if (const auto known = outcomes_.find(inputs);
      known != outcomes_.end() && known->second.end == End::Failed)
    return known->second;

  entities::RecordingEnvironment answers(environment);
  entities::Outcome outcome =
      code_.handle_in(workers::WorkerApplication::Child::First, event, state, answers);
  answers.detach();
  if (!answers.choices().empty()) inputs += fmt::format("\n{}", fmt::join(answers.choices(), " "));
  if (const agent::StepTime time = answers.peek_time(); answers.has_used_time())
    inputs += fmt::format("\n@{} {}", time.elapsed.count(), time.unix_time.count());
  const auto [known, is_new] = outcomes_.try_emplace(std::move(inputs), outcome);
  if (!is_new) {
    compare(event, known->second, outcome);
    return outcome;
  }
  outcomes_bytes_ += known->first.size() + cluster::encode(outcome).size() + sizeof(*known);
  if (outcome.end != End::Failed)
    examine_new({event, state ? std::optional(*state) : std::nullopt, std::move(answers), outcome});
  return outcome;
}

void RepeatedSteps::examine_new(Step step) {
  const std::uint64_t number =
      ++steps_by_shape_[step_shape(step.event, step.state ? step.state->json : "", step.outcome)];
  std::uint64_t repetitions = number % kLateRepetitionOdds == 0 ? 1 : 0;
  if (number <= kRepeatedStepsOfShape) repetitions = kRepetitionsMax / number;
  for (; repetitions > 0; --repetitions) repeat(step);
  if (number > kSampledStepsOfShape) return;
  sample_.push_back(std::move(step));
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
  for (auto each = sample_.rbegin(); each != sample_.rend(); ++each) repeat(*each);
}

void RepeatedSteps::repeat(Step& step) {
  step.answers.rewind();
  compare(step.event, step.outcome,
          code_.handle_in(workers::WorkerApplication::Child::Second, step.event,
                          step.state ? &*step.state : nullptr, step.answers));
}

void RepeatedSteps::compare(const entities::Event& event, const entities::Outcome& first,
                            const entities::Outcome& second) const {
  if (difference_of(first, second).empty()) return;
  checks_.give_up(
      nondeterminism_text(code_.schema(), event, first, second) +
      (workers::is_node_script(code_.name())
           ? "\n  In JavaScript, avoid Date, performance.now and Math.random, and variables of a "
             "module."
           : "\n  In Go, avoid time.Now and math/rand, and sort the keys of a map before you "
             "range over it."));
}

}  // namespace ovid::explore
