#pragma once

// How the next attempt of a task can end in a schedule. An attempt is one step, so the bodies of
// two attempts never interleave.

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "entities/application.hpp"

namespace ovid::explore {

struct AttemptEnd {
  enum class Kind : std::uint8_t {
    Counts,    ///< Its result ends the task.
    Fails,     ///< Its body has raised.
    IsLost,    ///< It has a result, which nobody gets.
    IsCutOff,  ///< It stops after some of its calls.
    GivesUp,   ///< The task ends without a further attempt.
  };
  Kind kind = Kind::Counts;
  const entities::AttemptRun* run = nullptr;       ///< null if the task gives up
  std::span<const entities::OutsideCall> calls{};  ///< those that reach the fakes
};

enum class AttemptRole : std::uint8_t {
  Last,   ///< It counts, unless it fails whatever the fakes choose.
  Spare,  ///< Another attempt may follow.
  Late,   ///< The task has already ended.
};

/// Returns the ends in the order that saved schedules rely on. They borrow from `runs`. Of the ends
/// that do not count, only one is listed for each effect on `fakes`.
std::vector<AttemptEnd> ends_of(const std::vector<entities::AttemptRun>& runs,
                                const entities::FakeStates& fakes, AttemptRole role,
                                bool may_give_up);

}  // namespace ovid::explore
