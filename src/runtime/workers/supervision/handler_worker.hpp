#pragma once

// Runs the handlers of one application on one box, in a worker process. A handler that hangs holds
// up all others until its deadline, so this class also has a circuit breaker for each entity and
// method: after a timeout, that handler fails at once for a period, which doubles with each further
// timeout. A further breaker for each method limits the time that one bug takes in many entities.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/handler_runner.hpp"
#include "replication/cluster/layout/priority.hpp"
#include "runtime/workers/supervision/request_queue.hpp"

namespace ovid::workers {

/// Used on one thread.
class HandlerWorker : public entities::HandlerRunner {
 public:
  struct Parts {
    std::function<base::Time()> now;
    /// May throw std::runtime_error.
    std::function<std::unique_ptr<HandlerProcess>(base::Time)> launch;
    WorkerLog log;
    /// Returns what clients are told while no process can start.
    std::function<std::string(const Restarts&)> explain_obstacle;
    /// If set, rewrites the arguments for the worker, and returns why they do not fit.
    std::function<std::string(entities::Event&)> bind{};
    /// If set, gets the event and the error of each handler that exceeds its deadline, and
    /// whether its method now fails for all entities.
    std::function<void(const entities::Event&, const std::string&, bool)> on_timeout{};
    std::uint32_t version = 0;  ///< of the code
  };

  explicit HandlerWorker(Parts parts);

  RunId start(entities::HandlerInput input, base::Duration deadline) override;
  Progress take(RunId id) override;
  void abandon(RunId id) override;
  bool is_running(RunId id) const override;
  bool is_late() const override;
  std::size_t runs_ahead_max() const override;
  std::optional<base::Duration> suspension_of(const entities::Event& event,
                                              base::Duration deadline) const override;
  void reset_breakers() override;
  void report(const entities::FailureReport& failure) override;

  bool is_ready() const { return queue_.is_ready(); }
  bool is_unavailable() const { return !restarts().obstacle().empty(); }
  /// Returns the state of a box whose task worker is ready.
  cluster::WorkerState state() const;
  /// Call it when the process has sent or printed something, and at the deadline.
  void work(base::Time now);
  base::Time deadline() const { return queue_.deadline(); }
  /// Returns the event whose handler has been running for at least this long, or else null.
  const entities::Event* running_for(base::Duration time) const;
  /// Returns the type and name of each method that fails for all entities, or that has done so too
  /// recently for its next timeout to have come.
  std::vector<std::pair<std::string, std::string>> hanging_methods() const;
  const Restarts& restarts() const { return queue_.restarts(); }

 private:
  using Handler = std::pair<entities::EntityId, std::string>;
  struct Run {
    entities::HandlerInput input;
    base::Duration deadline;
    Progress progress = entities::Pending{};
    base::Time ended{};         // once it is not Pending
    bool is_abandoned = false;  // Then it stays only until it ends, because a hang still counts.

    void end(Progress result) {
      progress = std::move(result);
      input.state.reset();  // Its copy of the tables would keep old pages in memory.
    }
  };
  struct Breaker {
    base::Duration period{};
    base::Time open_until{};
  };
  struct MethodBreaker {
    base::Time spent_until{};     // The timeouts so far have used up its share until then.
    base::Time reported_until{};  // Until then, hanging_methods() lists the method.
  };

  void send(RunId id, HandlerProcess& process);
  void fail(RunId id, const RequestQueue::Failure& failure);
  void open_breaker(const Run& hung);
  /// Returns the time for which the method of this run still fails for all entities.
  base::Duration method_suspension_of(const Run& run) const;
  /// Returns the end of a run whose breaker is open.
  std::optional<entities::Suspended> refusal(const Run& run) const;
  /// Waits briefly, and not at all once a handler is late.
  void wait_for(RunId id);
  void send_reports();

  const Parts parts_;
  std::map<RunId, Run> runs_;
  RunId last_id_ = 0;
  std::map<Handler, Breaker> breakers_;
  /// The key is the type and the method.
  std::map<std::pair<std::string, std::string>, MethodBreaker> method_breakers_;
  /// This has the time at which an operator has last removed a method from `method_breakers_`.
  std::map<std::pair<std::string, std::string>, base::Time> reset_at_;
  base::Duration mean_run_time_{};  // a moving average
  /// These wait for a process, because a handler may have failed by ending its own.
  std::vector<entities::FailureReport> reports_;
  RequestQueue queue_;
};

}  // namespace ovid::workers
