#pragma once

// The workers of a box: one for the tasks of each application that may be placed there, and one for
// the handlers of each such program. They start with the box, so that they load the same files,
// even if the box leads no shard for days.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/layout/layout.hpp"
#include "cluster/layout/relay.hpp"
#include "drivers/net/epoll.hpp"
#include "drivers/net/source.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "ovid/base/severity.hpp"

namespace ovid::workers {

class HandlerWorker;
class TaskWorker;
class WorkerApplication;
class WorkerLoader;

/// Used on the loop's thread. It borrows the kinds, and outlives the relays that it makes.
class TaskWorkers final : public net::Source {
 public:
  using Log = std::function<void(base::Severity, const std::string&)>;

  TaskWorkers(const app::AgentKinds& kinds, Log log);
  TaskWorkers(const TaskWorkers&) = delete;
  TaskWorkers& operator=(const TaskWorkers&) = delete;
  ~TaskWorkers() override;

  /// For cluster::Settings::make_relay.
  std::unique_ptr<cluster::Relay> make_relay(cluster::Relay::Parts box);
  /// Starts the workers that this box needs, and ends those that no relay uses any more.
  void follow(const cluster::Spec& spec, const std::string& box);
  /// Starts no further attempt of a task. For a box that shuts down.
  void stop() { is_stopped_ = true; }
  /// A worker that has never started is a problem, which halts a rollout. One that cannot start
  /// again is only a warning, since the rollout of changed files is its remedy.
  /// But if the box still leads a shard of a type whose handlers it cannot run, that shard is down.
  void report(const std::set<std::string>& led_types, std::vector<std::string>& problems,
              std::vector<std::string>& warnings) const;

 private:
  using Key = std::pair<std::string, std::string>;  // the name and the type of an agent

  Wait wait(bool accepts_input) override;
  void read(const Turn& turn) override;
  /// Returns the worker, which is created if necessary. Its first work() starts a process.
  std::shared_ptr<TaskWorker> worker_for(const Key& key, const app::AgentKind& kind);
  HandlerWorker& handlers_of(const WorkerApplication& application);
  /// Calls `visit` with each worker that still works.
  template <typename Visit>
  void for_each_worker(const Visit& visit);

  const app::AgentKinds& kinds_;
  const Log log_;
  WorkerLoader* const loader_;  // may be null
  net::Epoll epoll_;
  std::map<std::string, std::unique_ptr<HandlerWorker>> handlers_;  // by program
  std::map<Key, std::shared_ptr<TaskWorker>> workers_;
  bool is_booting_ = true;  // until its first workers have started
  bool is_stopped_ = false;
};

}  // namespace ovid::workers
