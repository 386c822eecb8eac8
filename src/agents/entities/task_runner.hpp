#pragma once

// Executes the tasks of one application on one box: in worker processes, or as fakes.

#include <cstdint>
#include <functional>
#include <string>

#include "agents/entities/application.hpp"

namespace ovid::entities {

/// Used on the box's thread. It never queues an attempt, so none begins after its task is gone.
class TaskRunner {
 public:
  using OnResult = std::function<void(TaskResult)>;

  virtual ~TaskRunner() = default;
  /// Returns whether any attempt could begin now. Otherwise relays ask again soon.
  virtual bool is_ready() const { return true; }
  /// Begins the attempt at once. Returns false instead if this one task has to wait; it is then
  /// offered again soon. Calls `on_result` at most once, and never from within start() or cancel().
  virtual bool start(const TaskAttempt& attempt, OnResult on_result) = 0;
  /// Tells the running attempts of a task, if there are any, that nobody waits for them. Relays
  /// call this for each task that has left the outbox, for whatever reason, after they have offered
  /// it.
  virtual void cancel(const std::string& /*task_id*/) {}
  /// Says that an attempt has timed out. A relay counts from the start of the box's turn, so that
  /// may be earlier than the runner expects.
  virtual void time_out(const std::string& /*task_id*/, std::uint32_t /*attempt*/) {}
};

}  // namespace ovid::entities
