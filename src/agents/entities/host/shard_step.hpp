#pragma once

// The highest of a host's three layers (docs/internals/workflows.md#the-states-of-an-event). A step
// runs handlers, and carries out the decisions about their events. The modules that include this
// one do so for timers, retries, tasks and operators.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agents/entities/host/handler_runs.hpp"
#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/host/step_output.hpp"

namespace ovid::entities {

/// A step that is not Running is *interrupted*, and runs no further handler.
enum class StepState : std::uint8_t {
  Running,
  /// It has asked for the time, and has got a stale one. The host repeats it with a fresh one.
  AwaitsRound,
  /// The outcome of its first handler is not at hand. The host repeats it once that has finished.
  AwaitsHandler,
  /// No worker can run its first handler. The host discards it.
  LacksWorker,
  /// A later handler has no outcome. The step commits, and leaves that event to a later one.
  EndsEarly,
};

/// Borrows its arguments, and lives for one step.
class ShardStep {
 public:
  ShardStep(HostState& host, HandlerRuns& runs, agent::Effects& effects);

  ShardRecords& records() { return records_; }
  const ShardRecords& records() const { return records_; }
  StepOutput& output() { return output_; }
  const HandlerRuns& runs() const { return runs_; }

  StepState state() const;
  bool is_interrupted() const { return state() != StepState::Running; }
  /// Returns whether the step should leave further handlers to the next one.
  bool is_exhausted() const;
  /// Returns the reason for the state LacksWorker.
  const std::string& worker_problem() const;
  /// Returns whether a handler has read the time, or made a choice, which depends on the time.
  bool has_read_time() const { return has_read_time_; }
  /// Undoes all that the step has done.
  void discard();
  /// Hands the changes to the group.
  void commit();
  /// Ends the step without any effects, and makes the group repeat it.
  void postpone() { access_.postpone(); }
  /// Makes the group discard a read, and repeat it through its log.
  void repeat_as_write() { effects_.step_time(); }

  /// Runs the handler of an event, and changes nothing. Returns nullopt if it interrupts the step.
  std::optional<Outcome> run(const Message& message, std::uint64_t arrival = kJustArrived);
  /// Starts the handler of an event that a later step is likely to run.
  void run_ahead(Event event);
  void reset_breakers() { runs_.reset_breakers(); }

  /// Makes a change, and keeps it unless a limit forbids that (admission.hpp), which it then
  /// returns. It works out the growth, for which `freed_bytes` count as already removed.
  [[nodiscard]] std::optional<Limit> admit(Demand demand, const std::function<void()>& change,
                                           std::size_t freed_bytes = 0);
  /// Performs the outcome of a handler that has returned.
  void apply(const Message& message, const Outcome& outcome,
             const std::string& idempotency_key = {});
  /// Runs an offered event that has no caller, which is then applied, parked or waiting. Changes
  /// nothing if it interrupts the step. `task` is the one whose end has caused the event, if any.
  void dispatch(const Message& message, const Task* task = nullptr);
  /// Without a failure, the event may run as soon as it is first in its queue.
  void park(const Message& message, const Outcome* failure, const Task* task);
  /// Notes an event that the shard has turned away, if it could end a wait of an open workflow.
  void expect(const Message& message);
  /// Notes that a parked event, which may have been the obstacle of expected calls, has given way.
  void renew_expected_calls(const EntityId& workflow);
  /// Returns the key of the workflow's timeout, if it has expired at least `age` ago. A stale time
  /// cannot show that it has not, so the step then awaits a round.
  std::optional<std::string> expired_timeout(const EntityId& workflow, base::Duration age = {});

  /// A frozen shard accepts no sends and no acknowledgements.
  void freeze(base::Duration duration);
  bool is_frozen();

 private:
  class StepEnvironment;

  /// Returns the entity's state with a copy of its tables.
  std::optional<StoredState> handler_state_of(const EntityId& entity) const;
  /// Returns the outcome of an event whose turn has not come; nullopt if it can run.
  std::optional<Outcome> order_obstacle(const Message& message, std::uint64_t arrival);
  /// Returns the handler's outcome, or the one that the host gives without running it.
  HandlerResult handle(const Message& message, std::uint64_t arrival);
  /// Returns why the outcome needs a later level; empty if the shard's level suffices.
  std::string level_objection(const Outcome& outcome) const;
  void note_refusal(Limit limit);
  std::uint64_t take_arrival(const Message& message);

  HostState& host_;
  HandlerRuns& runs_;
  agent::Effects& effects_;
  table::Access& access_;
  ShardRecords records_;
  StepOutput output_;
  int handlers_ = 0;                           // The number of handlers that have finished.
  std::optional<HandlerResult> interruption_;  // Either Pending or Unavailable.
  // The sends of the change that admit() may still undo, without their numbers.
  std::optional<std::vector<Message>> tentative_sends_;
  bool has_read_time_ = false;
};

}  // namespace ovid::entities
