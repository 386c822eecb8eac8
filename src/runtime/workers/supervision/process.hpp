#pragma once

// A worker process, as the code that supervises it sees it. A box has real ones
// (runtime/workers/worker_process.hpp), and each simulation has its own.

#include <functional>
#include <string_view>
#include <utility>

#include "agents/entities/handler_runner.hpp"
#include "agents/entities/task_runner.hpp"
#include "ovid/base/severity.hpp"
#include "runtime/workers/supervision/lifecycle.hpp"

namespace ovid::workers {

/// An attempt that its worker has postponed is repeated after this time.
inline constexpr base::Duration kPostponement = std::chrono::seconds(3);

/// Gets what there is to say about a worker, as the rest of a sentence, and each line that it
/// prints.
using WorkerLog = std::function<void(base::Severity, std::string_view)>;

/// Used on one thread. The process ends with this object.
class Process {
 public:
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;
  virtual ~Process() = default;

  const Lifecycle& lifecycle() const { return lifecycle_; }
  virtual void kill(Lifecycle::Ending reason) = 0;
  /// Call it when the process has sent or printed something, and at the deadline.
  virtual void work(base::Time now) = 0;
  virtual base::Time deadline() const = 0;

 protected:
  Process(base::Time now, base::Duration start_timeout) : lifecycle_(now, start_timeout) {}
  Lifecycle& state() { return lifecycle_; }

 private:
  Lifecycle lifecycle_;
};

class HandlerProcess : public virtual Process {
 public:
  using OnFinished = std::function<void(entities::Finished)>;

  /// Returns whether the worker takes several requests at once, and sends each reply before it
  /// begins with the next request.
  virtual bool is_pipelined() const = 0;
  /// The request leaves with the next work() or wait(). Only those two call `on_finished`, at most
  /// once, and only while the process is ready.
  virtual void handle(const entities::HandlerInput& input, OnFinished on_finished) = 0;
  /// Waits at most this long for the process to send or print something, and handles that. Returns
  /// whether it has.
  virtual bool wait(base::Duration timeout) = 0;
  /// The process must be ready.
  virtual void report(const entities::FailureReport& /*failure*/) {}
};

/// Only work() calls the callbacks, each at most once.
class TaskProcess : public virtual Process {
 public:
  virtual void run(const entities::TaskAttempt& attempt, entities::TaskRunner::OnResult done) = 0;
  /// Signals the running attempts of a task, which still reply when they end. The box's clock
  /// for a timeout starts before the worker's, so the box says whether they have all timed out.
  virtual void cancel(const std::string& task_id, bool has_timed_out) = 0;
  virtual void ping(std::function<void()> on_reply) = 0;
  /// Ends a process that is no longer needed. Unlike kill(), this may let its exit handlers run.
  virtual void dismiss(Lifecycle::Ending reason) { kill(std::move(reason)); }
};

}  // namespace ovid::workers
