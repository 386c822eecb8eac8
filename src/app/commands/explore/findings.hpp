#pragma once

// The tasks of an exploration's workers, and what they tell their parent.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "app/commands/explore/explore_options.hpp"
#include "verify/explore/guide.hpp"

namespace ovid::app {

struct ExploreFindings {
  std::string schedule{};  ///< The schedule that fails.
  // Of a search.
  std::uint32_t depth = 0;
  bool constrained = false;
  std::uint32_t calls = 0;                ///< its bound
  std::optional<std::uint32_t> timers{};  ///< its bound, if that was given or has mattered
  bool has_jumps = false;
  explore::Reasons omissions{};
  explore::Reasons remarks{};
  std::map<std::string, std::string> leads_to{};
  // Of a walk, and of the rollouts after it.
  std::uint64_t steps = 0;
  std::uint64_t rollouts = 0;
  bool is_nondeterministic = false;
  explore::Coverage coverage{};
  bool is_cut_short = false;     ///< A limit of time or memory has stopped a search.
  std::uint64_t delayed_ms = 0;  ///< The worker has waited so long for a processor.

  static auto fields(auto& self) {
    return std::tie(self.schedule, self.depth, self.constrained, self.calls, self.timers,
                    self.has_jumps, self.omissions, self.remarks, self.leads_to, self.steps,
                    self.rollouts, self.is_nondeterministic, self.coverage, self.is_cut_short,
                    self.delayed_ms);
  }
  bool failed() const {
    return !schedule.empty() || is_nondeterministic || !coverage.nondeterminism.empty();
  }
};

explore::Bounds search_bounds(const ExploreOptions& options);
explore::Bounds walk_bounds(const ExploreOptions& options);

/// Each worker has a copy. The results are encoded ExploreFindings.
class ExploreTasks {
 public:
  ExploreTasks(const ExploreOptions& options, explore::Model& model)
      : options_(options), model_(model) {}

  std::string search(std::uint64_t seed, double seconds, WorkerCounters& counters);
  /// A random walk, which depends on its seed alone, and then rollouts of this worker's guide.
  std::string walk(std::uint64_t seed, WorkerCounters& counters);

 private:
  /// With `may_stop`, a step throws explore::Stop once the parent has asked the worker to stop,
  /// except during the final checks. Those end once the parent has cancelled the task.
  void count_steps(WorkerCounters& counters, bool may_stop);
  void walk_and_roll_out(std::uint64_t seed, WorkerCounters& counters, ExploreFindings& findings);
  std::string encoded(ExploreFindings findings);

  const ExploreOptions& options_;
  explore::Model& model_;
  std::optional<explore::Guide> guide_;
  std::uint64_t walks_ = 0;
  std::uint64_t delayed_ms_ = 0;  // as of the latest result
  double unmatched_steps_ = 0;    // of walks, for which the rollouts have yet to get their share
};

}  // namespace ovid::app
