#pragma once

// The workers of a box: one for the handlers and one for the tasks of each application that may be
// placed there. They start with the box, so that they load the same files, even if the box leads no
// shard for days.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/log_fields.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "ovid/base/severity.hpp"
#include "platform/zeromq/epoll.hpp"
#include "platform/zeromq/source.hpp"
#include "replication/cluster/layout/settings.hpp"
#include "runtime/workers/worker_exits.hpp"

namespace ovid::entities {
class CallMeter;
}

namespace ovid::workers {

class HandlerWorker;
class TaskWorker;

/// Used on the loop's thread. It borrows the kinds, and outlives the hosts and relays that use it.
class BoxWorkers final : public net::Source {
 public:
  /// Takes the name of an agent, and returns null if that has no meter.
  using FindMeter = std::function<entities::CallMeter*(const std::string&)>;

  BoxWorkers(const app::AgentKinds& kinds, cluster::AgentLog log)
      : kinds_(kinds), log_(std::move(log)) {}

  /// Returns the same kinds, except that applications run their handlers in these workers.
  cluster::FindKind with_handler_workers(cluster::FindKind find);
  /// For cluster::Settings::make_relay.
  std::unique_ptr<cluster::Relay> make_relay(cluster::Relay::Parts box);
  /// For cluster::Settings::worker_state.
  cluster::WorkerState state_of(const std::string& agent, const std::string& type) const;
  /// Starts the workers that this box needs, and ends those that nothing uses any more. From
  /// the first call on, the box counts as serving.
  void follow(const cluster::Layout& layout, const std::string& box);
  /// The meters learn of handlers that exceed their deadlines.
  void report_to(FindMeter find) { find_meter_ = std::move(find); }
  /// Asks the circuit breakers of an application; see HandlerWorker::hanging_methods().
  std::vector<std::pair<std::string, std::string>> hanging_methods(const std::string& agent,
                                                                   const std::string& type) const;
  /// Starts no further attempt of a task. For a box that shuts down.
  void stop();
  /// A worker that has never started is a problem, which halts a rollout. One that cannot start
  /// again is only a warning, since the rollout of changed files is its remedy.
  /// But if the box still leads a shard of a type whose handlers it cannot run, that shard is down.
  /// `workers` gets the name of the worker for each such text.
  void report(const std::set<std::string>& led_types, std::vector<std::string>& problems,
              std::vector<std::string>& warnings,
              std::map<std::string, std::string>& workers) const;
  /// Returns whether one of those problems is only that a first worker is still starting.
  bool is_starting() const;

 private:
  using Key = std::pair<std::string, std::string>;  // the name and the type of an agent

  Wait wait(bool accepts_input) override;
  void read(const Turn& turn) override;
  /// These two create the worker if necessary. Its first work() starts a process.
  std::shared_ptr<HandlerWorker> handler_worker(const Key& key);
  std::shared_ptr<TaskWorker> task_worker(const Key& key);
  /// Calls `visit` with each worker that still works.
  template <typename Visit>
  void for_each_worker(const Visit& visit);

  const app::AgentKinds& kinds_;
  const cluster::AgentLog log_;
  FindMeter find_meter_;  // may be empty
  net::Epoll epoll_;
  WorkerExits exits_;  // is destroyed after the workers, so it waits for all of them at once
  std::map<Key, std::shared_ptr<HandlerWorker>> handlers_;
  std::map<Key, std::shared_ptr<TaskWorker>> tasks_;
  bool has_layout_ = false;  // True once it has followed a layout with agents.
  bool is_booting_ = true;   // until its first workers have started
  bool is_stopped_ = false;
};

}  // namespace ovid::workers
