#pragma once

// How the simulator and the explorer let a task give up, and what both report if nobody takes that.

#include <cstdint>
#include <string>

#include "agents/entities/application.hpp"

namespace ovid::entities {

/// In a search, and when an application settles, no attempt of a task has a higher number.
inline constexpr std::uint32_t kAttemptsMax = 10;
inline constexpr const char* kSimulatedTaskError = "a simulated fault";

/// Returns the refusal of a task that has reached a limit, which it must have.
inline TaskResult simulated_giving_up(const Schema::Task& task) {
  return giving_up(task.attempts.value_or(0), task.attempts ? kSimulatedTaskError : "");
}

/// Returns the words that precede the text of a result in a trace.
inline const char* verb_of(const TaskResult& result) {
  if (result.has_given_up) return "gives up:";
  if (result.end == TaskResult::End::Unstorable) return "returns what cannot be stored:";
  if (!result.ends_task()) return "fails:";
  return result.end == TaskResult::End::Returned ? "returns" : "is refused:";
}

/// Continues a sentence about a task that ends with a refusal, and has only a `then`.
inline std::string unhandled_refusal_text(bool gives_up) {
  return std::string(gives_up ? "gives up" : "is refused") +
         ", and its entity would wait forever: it has `then` but no `otherwise`; add one, or "
         "remove " +
         (gives_up ? "the limits from the task" : "the refusal from the fake");
}

}  // namespace ovid::entities
