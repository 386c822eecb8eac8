#pragma once

// Only a leader runs handlers, so no replica would notice that one is not deterministic. The
// simulator and the explorer therefore repeat a handler with the same answers from its environment,
// and compare the outcomes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/application.hpp"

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

}  // namespace ovid::entities
