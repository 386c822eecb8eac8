#pragma once

// Runs the search and the walks of `ovid explore` in workers, and reports their verdict.

#include <cstdint>
#include <optional>
#include <string>

#include "app/commands/explore/explore_options.hpp"
#include "app/commands/sim/report.hpp"
#include "verify/explore/model.hpp"

namespace ovid::app {

/// Returns the exit status.
int run_exploration(const ExploreOptions& options, explore::Model& model, std::uint64_t seed,
                    RunReport& report);

struct Searched {
  std::optional<int> status{};  ///< the exit status, after a failure or an interruption
  explore::Coverage coverage{};
  std::string summary{};
  bool is_complete = false;
};

/// Reports a failure in the same way, but leaves it to the caller to judge and announce a pass.
Searched search_for_failure(const ExploreOptions& options, explore::Model& model,
                            std::uint64_t seed, RunReport& report);

}  // namespace ovid::app
