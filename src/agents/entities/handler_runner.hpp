#pragma once

// Runs the handlers of one application on one box, outside the box's thread: in a worker process,
// or in the simulator's stand-in for one. A handler is a function of its input, so a run may begin
// before its step, outlast it, or never be used.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "agents/entities/application.hpp"

namespace ovid::entities {

struct HandlerInput {
  Event event;
  std::optional<StoredState> state;
  agent::StepTime time;  ///< with the elapsed time of the entity's partition
  agent::Level level = agent::kFirstLevel;
};

/// The handler has ended, or the runner has given up on it.
struct Finished {
  Outcome outcome;
  bool used_time = false;
};
/// The handler has hung on this entity before, and so fails for a while without being run.
struct Suspended {
  std::string why;
};
/// The outcome will be known in a later turn of the box.
struct Pending {};
/// No handler can run for now, which is no failure of this one.
struct Unavailable {
  std::string why;
};
/// The run has ended so long ago that its end no longer says anything. Start another.
struct Expired {};

/// What the application's failure hook is told. A run that no step uses is no failure.
struct FailureReport {
  EntityId entity;
  std::string name;  ///< of the handler or the task, as its author knows it
  std::string error;
  std::string method{};  ///< A handler has this stored name, and a task has the next two.
  std::string task_id{};
  std::uint32_t attempt = 0;
};

/// Used on the box's thread, and shared by the application's shards there.
class HandlerRunner {
 public:
  using RunId = std::uint64_t;
  using Progress = std::variant<Finished, Suspended, Pending, Unavailable, Expired>;

  virtual ~HandlerRunner() = default;
  /// Handlers run in the order of these calls. One that runs for longer than `deadline` fails.
  virtual RunId start(HandlerInput input, base::Duration deadline) = 0;
  /// May wait for a few milliseconds. The run is forgotten unless the result is Pending.
  virtual Progress take(RunId id) = 0;
  /// Forgets a run that has not been taken.
  virtual void abandon(RunId id) = 0;
  virtual bool is_running(RunId id) const = 0;
  /// Returns whether a new run would have to wait for a slow one, or for a process.
  virtual bool is_late() const = 0;
  /// Returns how many runs are worth starting before their steps.
  virtual std::size_t runs_ahead_max() const = 0;
  /// Returns how much longer the event's handler is Suspended. If the result is negative, the
  /// suspension has ended so long ago; nullopt means that there has been none.
  virtual std::optional<base::Duration> suspension_of(const Event& /*event*/,
                                                      base::Duration /*deadline*/) const {
    return std::nullopt;
  }
  /// Lets all Suspended handlers run again.
  virtual void reset_breakers() = 0;
  /// Passes the report to the application's hook at most once, and does not wait for that.
  virtual void report(const FailureReport& /*failure*/) {}
};

}  // namespace ovid::entities
