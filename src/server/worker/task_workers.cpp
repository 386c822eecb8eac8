#include "server/worker/task_workers.hpp"

#include <algorithm>
#include <set>

#include "entities/relay.hpp"
#include <fmt/format.h>

#include "config/registry.hpp"
#include "server/node/box_directory.hpp"
#include "server/worker/task_worker.hpp"

namespace ovid::app {

std::shared_ptr<TaskWorker> TaskWorkers::worker_for(const Key& key, const AgentKind& kind) {
  if (const auto known = workers_.find(key); known != workers_.end()) return known->second;
  const auto log = [this, agent = key.first](base::Severity severity, std::string_view text) {
    // What a task prints is shown at every log level, like what a handler prints.
    log_.write(observe::AgentNote{kSupervisorName, severity,
                                  fmt::format("{}: task worker: {}", agent, text)});
  };
  auto worker =
      std::make_shared<TaskWorker>(WorkerProcess::Setup{kind.application->worker_command(), "tasks",
                                                        kind.version, kind.code_hash, log},
                                   epoll_);
  // A relay starts only the tasks of the schema, so without any its worker needs no process.
  if (!kind.application->schema().tasks.empty()) workers_.emplace(key, worker);
  return worker;
}

std::unique_ptr<cluster::Relay> TaskWorkers::make_relay(cluster::Relay::Parts box) {
  const AgentKind& kind = kind_of(kinds_, box.type);
  auto worker = worker_for({box.agent, box.type}, kind);
  return entities::make_relay(std::move(box), kind.application, std::move(worker));
}

void TaskWorkers::follow(const cluster::Spec& spec, const std::string& box) {
  std::set<Key> wanted;
  for (const auto& [name, agent] : spec.agents) {
    if (agent.logging != cluster::Logging::Keyed || std::ranges::count(agent.boxes, box) == 0)
      continue;
    const Key& key = *wanted.emplace(name, agent.type).first;
    const AgentKind& kind = kind_of(kinds_, agent.type);
    if (kind.application && !kind.application->schema().tasks.empty()) worker_for(key, kind);
  }
  is_booting_ = is_booting_ && !std::ranges::all_of(workers_, [](const auto& each) {
                  return each.second->has_started();
                });
  std::erase_if(workers_, [&](const auto& each) {
    return !wanted.contains(each.first) && each.second.use_count() == 1;
  });
}

void TaskWorkers::report(std::vector<std::string>& problems,
                         std::vector<std::string>& warnings) const {
  for (const auto& [key, worker] : workers_) {
    const std::string& obstacle = worker->obstacle();
    if (obstacle.empty() && (worker->has_started() || !is_booting_)) continue;
    (worker->has_started() ? warnings : problems)
        .push_back(fmt::format("the task worker of {} {}", key.first,
                               obstacle.empty() ? "is starting" : obstacle));
  }
}

net::Source::Wait TaskWorkers::wait(bool /*accepts_input*/) {
  if (is_stopped_ || workers_.empty()) return {};
  Wait wait{.descriptor = epoll_.descriptor()};
  for (const auto& [key, worker] : workers_)
    wait.deadline = std::min(wait.deadline, worker->deadline());
  return wait;
}

void TaskWorkers::read(const Turn& turn) {
  if (is_stopped_) return;
  if (turn.readable) epoll_.ready();
  for (const auto& [key, worker] : workers_)
    if (turn.readable || turn.now >= worker->deadline()) worker->work(turn.now);
}

}  // namespace ovid::app
