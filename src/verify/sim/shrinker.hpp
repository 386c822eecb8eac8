#pragma once
// Shrinks a failed run: its faults, its calls and its time. Lists are reduced by deleting ever
// smaller runs of items (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing
// Input", 2002).

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "verify/sim/campaign.hpp"

namespace ovid::sim {

/// The part of a seed's plan that a run executes.
struct Candidate {
  Reduction reduction{};
  std::vector<std::size_t> node_faults{};  ///< as in CampaignOptions::only_faults

  bool operator==(const Candidate&) const = default;
};

/// What the shrinker learns from the run of a candidate. Its times are actual times.
struct Attempt {
  bool reproduces = false;  ///< The run has the failure that is being shrunk.
  Usage usage{};
  std::optional<base::Duration> ended{};  ///< nullopt if the run always goes on to its end
  std::vector<Reduction::Interval> node_faults{};
  std::uint64_t cost = 0;  ///< in simulated events
};

struct ShrinkTask {
  Candidate whole{};
  Attempt failure{};        ///< the run of `whole`
  base::Duration length{};  ///< as planned, including kRecovery
  std::uint64_t seed = 0;
  /// The predicate, which runs a candidate. It may end the run at `stop_at`.
  std::function<Attempt(const Candidate& candidate, std::optional<base::Duration> stop_at)> run{};
  std::function<bool()> should_continue{};  ///< may be empty
};

/// Returns a smaller candidate that reproduces the failure. The work is bounded by a count of
/// simulated events, so the result is the same on every machine, and need not be minimal.
Candidate shrink(const ShrinkTask& task);

/// Guesses whether two violations come from one check. The texts are all that users' checks and
/// programs provide. The guess selects among failing runs, and never decides whether a run fails.
bool is_same_check(std::string_view violation, std::string_view other);

/// Returns the options with `only_faults` and `reduction` of a smaller run that fails the same
/// check. Precondition: the seed fails with these options.
CampaignOptions shrink_service(CampaignOptions options, std::uint64_t seed,
                               const std::function<bool()>& should_continue = nullptr);

}  // namespace ovid::sim
