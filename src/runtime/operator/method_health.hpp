#pragma once

// Adds up what the boxes have counted of each method of the applications, and tells a handler that
// keeps failing from the bad luck of a client. Status, doctor and metrics share this verdict.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "agents/entities/call_figures.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {

/// A run of a handler counts for this long.
inline constexpr std::chrono::minutes kJudgedRunAgeMax{5};

/// Returns a number that changes when the leaders of the agent run other code; 0 without a leader.
std::uint64_t running_code(const GridHealth& health, const std::string& agent);

void add_counts(entities::CallCounts& sum, const entities::CallCounts& more);

struct MethodHealth {
  enum class State : std::uint8_t {
    Working,
    Suspect,  ///< It fails each time, but for too few entities to rule out one client's mistake.
    Failing,
  };

  std::string agent{};
  std::string method{};
  entities::CallCounts counts{};
  State state = State::Working;
  bool is_hanging = false;       ///< It fails at once for all entities, because it hangs for many.
  bool awaits_new_code = false;  ///< Some box has code that does not run yet.
  std::string error{};           ///< of the latest failure, even if that is old
  base::Duration error_age{};

  /// A rollout waits for a service without problems, and may be the repair.
  bool is_problem() const { return state == State::Failing && !awaits_new_code; }
};

/// Returns the methods that have been called through the members that replied, in order.
std::vector<MethodHealth> review_methods(const Survey& survey);
/// Returns the problem or the warning about a method that is not working.
std::string complaint_about(const MethodHealth& method);

}  // namespace ovid::app
