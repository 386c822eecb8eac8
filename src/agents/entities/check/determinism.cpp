#include "agents/entities/check/determinism.hpp"

#include <algorithm>
#include <exception>
#include <string_view>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {

base::Duration RecordingEnvironment::now() {
  has_used_time_ = true;
  if (real_) time_.elapsed = real_->now();
  return time_.elapsed;
}

base::Duration RecordingEnvironment::unix_time() {
  has_used_time_ = true;
  if (real_) time_.unix_time = real_->unix_time();
  return time_.unix_time;
}

agent::StepTime RecordingEnvironment::peek_time() {
  if (real_) time_ = real_->peek_time();
  return time_;
}

std::uint32_t RecordingEnvironment::choose(std::uint32_t count) {
  if (!next_) return choices_.emplace_back(real_->choose(count));
  // Further choices vary, because a handler may draw until it has different numbers.
  const std::size_t index = (*next_)++;
  return static_cast<std::uint32_t>(
      (index < choices_.size() ? choices_[index] : base::text_hash("choice", index)) % count);
}

void RecordingEnvironment::detach() {
  real_ = nullptr;
  rewind();
}

std::string difference_of(const Outcome& first, const Outcome& second) {
  const auto both = [](const char* what, std::string_view one, std::string_view other) {
    return fmt::format("{} {}, and then {}", what, base::shown(one), base::shown(other));
  };
  if (first.end != second.end || (first.is_answer() && first.text != second.text))
    return both("the reply", text_of(reply_after(first)), text_of(reply_after(second)));
  if (first.end != Outcome::End::Returned) return {};
  if (first.deletes != second.deletes ||
      (first.state != second.state && without_record(first.state) != without_record(second.state)))
    return both("the state", without_record(first.state), without_record(second.state));
  if (first.table_changes != second.table_changes) return "different changes to tables";
  if (first.sends != second.sends || first.sends_before_restart != second.sends_before_restart)
    return "different sends";
  if (first.timers != second.timers) return "different timers";
  if (first.cancellations != second.cancellations) return "different cancellations of tasks";
  if (first.tasks != second.tasks) return "different tasks";
  return first.state != second.state ? "different journals, signals or results" : "";
}

std::string difference_of(const AttemptRun& first, const AttemptRun& second,
                          RequestTexts requests) {
  if (first.mistake.empty() != second.mistake.empty())
    return "only one run has failed: " + first.mistake + second.mistake;
  for (std::size_t i = 0; i < std::min(first.calls.size(), second.calls.size()); ++i) {
    const OutsideCall& one = first.calls[i];
    const OutsideCall& other = second.calls[i];
    if (one.fake != other.fake ||
        (requests == RequestTexts::Compared && one.request != other.request))
      return fmt::format("one run has called {}.{}, and another {}.{}", one.fake, one.request,
                         other.fake, other.request);
    if (one.state != other.state)
      return fmt::format("{}.{} has left {} in one run, and {} in another", one.fake, one.request,
                         one.state, other.state);
  }
  if (first.calls.size() != second.calls.size())
    return fmt::format("two runs have made {} and {} calls", first.calls.size(),
                       second.calls.size());
  if (first.result.end == second.result.end &&
      (!first.result.ends_task() || first.result.text == second.result.text))
    return {};
  return fmt::format("one run has ended with {}, and another with {}", first.result.text,
                     second.result.text);
}

Outcome DeterminismCheck::handle(const Event& event, const StoredState* state,
                                 Environment& environment) {
  RecordingEnvironment answers(environment);
  Outcome first = run_handler(decorated(), event, state, answers);
  confirm(event, state, answers, first);
  return first;
}

AttemptRun DeterminismCheck::run_with_fakes(const TaskAttempt& attempt, const FakeStates& fakes,
                                            Environment& environment) try {
  RecordingEnvironment answers(environment);
  AttemptRun first = decorated().run_with_fakes(attempt, fakes, answers);
  if (!first.mistake.empty()) return first;
  if (const std::string how = difference_from(attempt, fakes, answers, first); !how.empty())
    first.mistake = "it is not deterministic: " + how;
  return first;
} catch (const std::exception& error) {
  return {.mistake = error.what()};
}

bool DeterminismCheck::confirm(const Event& event, const StoredState* state,
                               RecordingEnvironment& answers, const Outcome& first) {
  answers.rewind();
  Outcome second;
  try {
    second = decorated().handle(event, state, answers);
  } catch (const base::CannotStart&) {
    throw;  // A worker that no longer starts says nothing about its handlers.
  } catch (const std::exception& error) {
    second = {Outcome::End::Failed, error.what()};
  }
  return compare(event, first, checked_outcome(std::move(second), event, schema()));
}

bool DeterminismCheck::compare(const Event& event, const Outcome& first,
                               const Outcome& second) const {
  if (difference_of(first, second).empty()) return true;
  on_difference_(event, first, second);
  return false;
}

std::string DeterminismCheck::difference_from(const TaskAttempt& attempt, const FakeStates& fakes,
                                              RecordingEnvironment& answers,
                                              const AttemptRun& first) {
  answers.rewind();
  return difference_of(first, decorated().run_with_fakes(attempt, fakes, answers), requests_);
}

}  // namespace ovid::entities
