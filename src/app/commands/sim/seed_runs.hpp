#pragma once
// Runs a range of seeds in workers, and adds up the verdicts. Memory does not grow with the range.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "agents/entities/check/handler_coverage.hpp"
#include "app/commands/sim/workers.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::app {

struct SeedRange {
  std::uint64_t first = 1;
  std::uint64_t last = 1;  ///< inclusive
};

/// All verdicts together, in the order of the seeds; the same for any number of workers.
struct SeedRuns {
  std::uint64_t seeds = 0;
  std::uint64_t hash = 0;
  std::uint64_t delivered = 0;
  std::uint64_t faults = 0;
  sim::Coverage coverage;
  /// These are by the type of the application.
  std::map<std::string, entities::HandlerCoverage> handlers;
  std::optional<std::uint64_t> failed;  ///< the lowest seed that breaks a promise; if there is
                                        ///< one, the other figures are incomplete
  sim::Verdict failure{};               ///< of that seed
  std::string problem;  ///< why that seed cannot be repeated and shrunk, such as a crash
};

/// "7" or "1..100".
std::optional<SeedRange> read_seeds(std::string_view text);
/// Reads the argument of --seed or, if that is empty, of --seeds. Returns the usage error, if any.
std::optional<std::string> choose_seed_range(const std::string& seed, const std::string& seeds,
                                             SeedRange& into);
/// A line for a user who may have meant the argument of --seeds as a count; usually empty.
std::string single_seed_note(const std::string& seeds);

/// Ends at the first failure. `tell`, if set, often gets the number of seeds that are done.
SeedRuns run_seeds(const SeedRange& range, int jobs,
                   const std::function<sim::Verdict(std::uint64_t)>& run,
                   const std::function<void(std::uint64_t)>& tell = nullptr,
                   Interpreter* interpreter = nullptr);

}  // namespace ovid::app
