#pragma once

// Only a leader runs handlers, so no replica would notice that one is not deterministic. The
// simulator and the explorer therefore repeat a handler with the same answers from its environment,
// and compare the outcomes.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/decorator.hpp"

namespace ovid::entities {

/// Passes a handler's questions on to an environment that it borrows, and records the answers.
class RecordingEnvironment final : public Environment {
 public:
  explicit RecordingEnvironment(Environment& real) : real_(&real), level_(real.level()) {}

  base::Duration now() override;
  base::Duration unix_time() override;
  agent::StepTime peek_time() override;
  std::uint32_t choose(std::uint32_t count) override;
  agent::Level level() override { return level_; }

  /// Gives the next run the recorded choices, and arbitrary further ones.
  void rewind() { next_ = 0; }
  /// Like rewind(), but also repeats the recorded time, so that the real environment may end.
  void detach();

  bool has_used_time() const { return has_used_time_; }
  const std::vector<std::uint32_t>& choices() const { return choices_; }
  /// Returns whether the outcome may depend on more than the state and the event.
  bool was_asked() const { return has_used_time_ || !choices_.empty(); }

 private:
  Environment* real_;  // null once it is detached
  agent::Level level_;
  agent::StepTime time_{};
  bool has_used_time_ = false;
  std::vector<std::uint32_t> choices_;
  std::optional<std::size_t> next_;  // in choices_, once it is rewound
};

/// Returns how the outcomes of two runs differ, or an empty string. Logs do not count, and neither
/// do the texts of errors, which may contain addresses.
std::string difference_of(const Outcome& first, const Outcome& second);

/// In some languages, the text of a call to a fake may contain an address.
enum class RequestTexts : std::uint8_t { Ignored, Compared };
/// The same for two runs of one attempt of a task.
std::string difference_of(const AttemptRun& first, const AttemptRun& second,
                          RequestTexts requests = RequestTexts::Ignored);

/// Runs each handler and each body of a task twice. A caller for which that costs too much makes
/// the first runs itself, and has only a sample of them confirmed.
class DeterminismCheck : public Decorator {
 public:
  using OnDifference =
      std::function<void(const Event& event, const Outcome& first, const Outcome& second)>;

  DeterminismCheck(std::shared_ptr<Application> code, OnDifference on_difference,
                   RequestTexts requests = RequestTexts::Ignored)
      : Decorator(std::move(code)), on_difference_(std::move(on_difference)), requests_(requests) {}

  /// Returns the first outcome, also if the second differs.
  Outcome handle(const Event& event, const StoredState* state, Environment& environment) override;
  /// A difference between the two runs is a mistake, and so is an exception.
  AttemptRun run_with_fakes(const TaskAttempt& attempt, const FakeStates& fakes,
                            Environment& environment) override;

  /// Repeats a handler with the answers of its first run, whose outcome is that of run_handler().
  /// Returns whether the two agree, and otherwise reports them. Passes base::CannotStart on.
  bool confirm(const Event& event, const StoredState* state, RecordingEnvironment& answers,
               const Outcome& first);
  /// Like confirm(), for a handler that has already run twice.
  bool compare(const Event& event, const Outcome& first, const Outcome& second) const;
  /// Repeats a body with the answers of its first run. Returns how the two differ, if they do.
  std::string difference_from(const TaskAttempt& attempt, const FakeStates& fakes,
                              RecordingEnvironment& answers, const AttemptRun& first);

 private:
  const OnDifference on_difference_;
  const RequestTexts requests_;
};

}  // namespace ovid::entities
