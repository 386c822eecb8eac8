#pragma once

// What a shard tells checkers and traces about its steps, through table::kObservers. A step has one
// observation for each handler that it has run, and for each event that it has given up.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "agents/entities/records.hpp"

namespace ovid::entities {

struct Observation {
  enum class Kind : std::uint8_t {
    Handled,  ///< The handler has run. Its effects have happened if it has returned.
    Dropped,  ///< An operator has dropped the event, or the task with this sequence.
    Ended,    ///< The task with this sequence has ended. An event for its result may follow.
    GaveUp,   ///< The same, for a task that has given up. `outcome.text` is the reason, as JSON.
    Refused,  ///< An operator has refused the task. An event with `outcome.text` may be pending.
  };
  Kind kind = Kind::Handled;
  Message message{};  ///< A call has only the event.
  Outcome outcome{};
  std::string idempotency_key{};
  /// The handler's sends, and then its tasks, have consecutive sequence numbers from this one.
  std::uint64_t first_sequence = 0;
  std::optional<base::Duration> now{};  ///< the time of the partition, if the step has asked for it

  static auto fields(auto& self) {
    return std::tie(self.kind, self.message, self.outcome, self.idempotency_key,
                    self.first_sequence, self.now);
  }
};

/// A second base class of the invariant checker of an application. A simulation shows it each
/// observation once, after its step has committed, and never an effect before its cause.
class Observer {
 public:
  virtual ~Observer() = default;
  /// `version` is that of the code which has run the handler.
  virtual void observed(const Observation& observation, std::uint32_t version) = 0;
  /// An attempt of a task has made these calls. The step that has started it was observed before.
  virtual void called_fakes(std::span<const OutsideCall> /*calls*/) {}
  /// Returns whether there are final checks, and none of them says that it needs further calls.
  virtual bool checks_short_runs() const { return false; }
  /// A fault that never heals has left work pending. Returns the names of the dropped checks.
  virtual std::vector<std::string> drop_final_checks() { return {}; }
  /// Returns whether the timers that outlast a run should fire in a model before the final checks.
  /// The observer then also sees those steps, which no box has made.
  virtual bool wants_remaining_timers() const { return false; }
  /// Returns the name of a final check that would fail now, without recording a violation.
  virtual std::optional<std::string> failing_final_check() { return std::nullopt; }
  /// A simulation restores a backup only if the invariants can cope with losing recent steps.
  virtual bool tolerates_restores() const { return true; }
  /// Returns the methods and tasks whose work a simulated operator may drop, refuse or terminate.
  virtual std::vector<std::string> droppable_methods() const { return {}; }
  /// A restore has replaced the states of all entities by these.
  virtual void restored(const std::map<EntityId, StoredState>& states) = 0;
};

}  // namespace ovid::entities
