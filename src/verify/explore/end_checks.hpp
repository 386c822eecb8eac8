#pragma once

// Checks how the schedules of a search can end: pending work must finish, and the final checks must
// then hold. The search derives from this class, and shows it each state that it expands.

#include <cstdint>
#include <vector>

#include "agents/entities/check/settle.hpp"
#include "verify/explore/state_set.hpp"
#include "verify/explore/transitions.hpp"

namespace ovid::explore {

/// A check that fails sets the counterexample of the result, and throws Stop.
class EndChecks : public Transitions {
 protected:
  EndChecks(const Model& model, std::uint64_t seed, bool keeps_time);

  /// Returns the schedule that leads to the state that is being expanded.
  virtual Schedule current_path() = 0;

  /// The final checks apply where a schedule may end: at the bound of the depth, or if no message
  /// is in flight. An unreliable network may lose them all. A failure counts only if it survives
  /// settling.
  void check_end(const State& state, bool is_deepest);
  void check_work_ends(const State& state);
  /// Calls check_work_ends() for a sample of the states of each depth.
  void watch_work(const State& state);
  void begin_depth(std::uint32_t depth);
  /// Records in the result if no state has had the final checks.
  void note_if_never_ended();

  /// Returns whether an application has a pending step for which the predicate holds.
  bool has_pending(const State& state, const auto& is_wanted) const {
    for (const Index agent : applications_)
      for (std::uint32_t i = 0; const Timer* const each = timer(state, agent, i); ++i)
        if (is_wanted(each->action)) return true;
    return false;
  }
  /// Returns whether an application has a message in flight or an open task.
  bool has_work(const State& state) const { return has_pending(state, is_work); }

  std::vector<Index> applications_;

 private:
  class MemoizedApplications;

  bool settles_in_trial(State state, entities::Timers timers);
  void settle_live();
  Schedule with_losses(const Schedule& path) const;

  StateSet ended_;                   // states, less their messages, whose final checks have run
  std::uint32_t longest_tried_ = 0;  // the longest queue that has had a trial
  int trials_ = 0;                   // at the current depth
  std::uint64_t trial_fuel_;
  bool has_ended_ = false;  // some state has had the final checks
};

}  // namespace ovid::explore
