#pragma once

// Finishes the pending work of an application, and decides whether that ends. The search, the walks
// and the simulator all use this rule (docs/applications/testing.md#settling).
//
// Messages and tasks go oldest first. When none is left, timers fire by their deadlines. The steps
// form *laps*: a lap ends after a fixed amount of fuel, or when a state repeats. A loop may be
// waiting for a timer or for the clock, so ever more time passes after each lap.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ovid/base/time.hpp"

namespace ovid::entities {

/// A step costs one unit, or four in a workflow. It costs one more for each message or task by
/// which the backlog grows, and for each 8 KiB that it handles, which include a workflow's journal.
inline constexpr std::uint64_t kDefaultFuel = 20'000;
/// No demand raises the fuel by more than this factor.
inline constexpr unsigned kDemandFactorMax = 5;

/// An application in the hands of a test, which lets settle() choose its steps.
class Settleable {
 public:
  /// A message, a task or a timer that can be next.
  struct Pending {
    bool is_timer = false;
    std::uint64_t sequence = 0;  ///< The oldest has the lowest.
    base::Duration due{};
  };
  struct Taken {
    std::size_t bytes = 0;
    bool has_chosen = false;  ///< The same step could have had another outcome.
    bool is_of_workflow = false;
    bool has_failed = false;  ///< The handler itself has failed, and not a check after it.
  };
  /// Says why a correct application may need more than the usual fuel.
  struct Demand {
    double largest_invented = 0;  ///< among the numbers in the calls of a default workload
    std::size_t causes = 1;       ///< the calls and timers, each of which may have started a chain
  };

  virtual ~Settleable() = default;
  virtual std::vector<Pending> pending() = 0;
  /// Takes one of pending(). Returns nullopt if the run cannot go on, as after a violation.
  virtual std::optional<Taken> take(std::size_t index) = 0;
  /// Advances the clock, and returns the new time; or nullopt if the clock cannot jump.
  virtual std::optional<base::Duration> wait(std::chrono::seconds time) = 0;
  /// Counts the messages in flight and the open tasks.
  virtual std::size_t backlog() = 0;
  /// Returns a hash of the state. It need not include the clock or any deadline.
  virtual std::uint64_t digest() = 0;
  virtual bool passes_final_checks() = 0;
  virtual Demand demand() { return {}; }
};

/// Says for how long timers fire once no message or task is left.
enum class Timers : std::uint8_t {
  Never,
  UntilChecksPass,
  ForOneLap,
  All,  ///< After the first lap, they fire only until the final checks pass.
};

struct Settled {
  enum class End : std::uint8_t {
    Finished,   ///< Nothing is pending.
    Recurring,  ///< Only timers remain. That alone is no failure.
    Endless,    ///< Messages or tasks remain.
    Unjudged,   ///< The fuel is spent, but the demand exceeds what a test can afford.
    Stopped,    ///< A step could not be taken.
  };
  End end = End::Finished;
  std::uint64_t steps = 0;
  bool repeats = false;  ///< The last lap has repeated a state in which an earlier one had ended.
  bool is_past_horizon = false;  ///< The timers have recurred for longer than any check waits.

  /// Returns the finding for End::Endless. `work` names a message or a task of the loop.
  std::string endless_text(const std::string& work) const;
  /// Returns the words that follow the failure of a final check after End::Recurring.
  std::string recurring_text() const;
};

Settled settle(Settleable& application, Timers timers, std::uint64_t fuel);

/// The summaries of both commands have this reason for End::Unjudged.
inline constexpr const char* kUnjudgedWork = "the work needed too much fuel (see --fuel)";

}  // namespace ovid::entities
