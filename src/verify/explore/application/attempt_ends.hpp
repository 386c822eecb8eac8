#pragma once

// How the next attempt of a task can go on in a schedule. Its calls of fakes form one step, unless
// a preemption lets other steps run between two of them (M. Musuvathi and S. Qadeer, "Iterative
// Context Bounding for Systematic Testing of Multithreaded Programs", PLDI 2007).

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::explore {

struct AttemptEnd {
  enum class Kind : std::uint8_t {
    Counts,       ///< Its result ends the task.
    Fails,        ///< Its body has raised.
    IsLost,       ///< It has a result, which nobody gets.
    IsCutOff,     ///< It stops after some of its calls.
    GivesUp,      ///< The task ends without a further attempt.
    IsPreempted,  ///< A later step makes its remaining calls.
    TimesOut,     ///< The same, but the next attempt may begin meanwhile, and this one is late.
  };
  Kind kind = Kind::Counts;
  const entities::AttemptRun* run = nullptr;       ///< null if the task gives up
  std::span<const entities::OutsideCall> calls{};  ///< those that reach the fakes in this step

  bool goes_on() const { return kind == Kind::IsPreempted || kind == Kind::TimesOut; }
};

enum class AttemptRole : std::uint8_t {
  Last,   ///< It counts, unless it fails whatever the fakes choose.
  Spare,  ///< Another attempt may follow.
  Late,   ///< The task has already ended, or the attempt has timed out.
};

struct AttemptPosition {
  AttemptRole role = AttemptRole::Last;
  std::size_t calls_made = 0;  ///< in earlier steps
  bool may_give_up = false;
  bool may_preempt = false;
};

/// Returns the ends in the order that saved schedules rely on. They borrow from `runs`. Of the ends
/// that do not count, only one is listed for each effect on `fakes`.
std::vector<AttemptEnd> ends_of(const std::vector<entities::AttemptRun>& runs,
                                const entities::FakeStates& fakes, const AttemptPosition& position);

/// Returns a hash of what a body has learned from these calls.
std::uint64_t digest_of_replies(std::span<const entities::OutsideCall> calls);

}  // namespace ovid::explore
