#include "workers/task_workers.hpp"

#include <algorithm>
#include <functional>
#include <set>

#include <fmt/format.h>

#include "config/registry.hpp"
#include "entities/relay.hpp"
#include "workers/handler_worker.hpp"
#include "workers/task_worker.hpp"
#include "workers/worker_application.hpp"

namespace ovid::workers {

TaskWorkers::TaskWorkers(const app::AgentKinds& kinds, Log log)
    : kinds_(kinds),
      log_(std::move(log)),
      loader_(dynamic_cast<WorkerLoader*>(app::loader_of(kinds, kWorkerPrefix))) {
  if (loader_) loader_->run_in_box(std::bind_front(&TaskWorkers::handlers_of, this));
}

TaskWorkers::~TaskWorkers() {
  if (loader_) loader_->run_in_box({});
}

HandlerWorker& TaskWorkers::handlers_of(const WorkerApplication& application) {
  std::unique_ptr<HandlerWorker>& worker = handlers_[application.name()];
  if (worker) return *worker;
  const auto log = [this, name = application.name()](base::Severity severity,
                                                     std::string_view text) {
    log_(severity, fmt::format("{}: handler worker: {}", name, text));
  };
  worker = std::make_unique<HandlerWorker>(
      WorkerProcess::Setup{application.worker_command(), WorkerProcess::Role::Handlers,
                           application.code_version(), application.code_hash(), log},
      &epoll_);
  return *worker;
}

std::shared_ptr<TaskWorker> TaskWorkers::worker_for(const Key& key, const app::AgentKind& kind) {
  if (const auto known = workers_.find(key); known != workers_.end()) return known->second;
  const auto log = [this, agent = key.first](base::Severity severity, std::string_view text) {
    // What a task prints is shown at every log level, like what a handler prints.
    log_(severity, fmt::format("{}: task worker: {}", agent, text));
  };
  auto worker = std::make_shared<TaskWorker>(
      WorkerProcess::Setup{kind.application->worker_command(), WorkerProcess::Role::Tasks,
                           kind.version, kind.code_hash, log},
      epoll_);
  // A relay starts only the tasks of the schema, so without any its worker needs no process.
  if (!kind.application->schema().tasks.empty()) workers_.emplace(key, worker);
  return worker;
}

std::unique_ptr<cluster::Relay> TaskWorkers::make_relay(cluster::Relay::Parts box) {
  const app::AgentKind& kind = app::kind_of(kinds_, box.type);
  auto worker = worker_for({box.agent, box.type}, kind);
  return entities::make_relay(std::move(box), kind.application, std::move(worker));
}

void TaskWorkers::follow(const cluster::Spec& spec, const std::string& box) {
  std::set<Key> wanted;
  std::set<std::string> programs;
  for (const auto& [name, agent] : spec.agents) {
    if (agent.logging != cluster::Logging::Keyed || std::ranges::count(agent.boxes, box) == 0)
      continue;
    const Key& key = *wanted.emplace(name, agent.type).first;
    const app::AgentKind& kind = app::kind_of(kinds_, agent.type);
    if (kind.application && !kind.application->schema().tasks.empty()) worker_for(key, kind);
    if (const auto program = loader_ ? loader_->application(agent.type) : nullptr) {
      programs.insert(program->name());
      handlers_of(*program);
    }
  }
  std::erase_if(handlers_, [&](const auto& each) {
    return !programs.contains(each.first) && !each.second->is_busy();
  });
  const auto has_started = [](const auto& each) { return each.second->has_started(); };
  if (std::ranges::all_of(workers_, has_started) && std::ranges::all_of(handlers_, has_started))
    is_booting_ = false;
  std::erase_if(workers_, [&](const auto& each) {
    return !wanted.contains(each.first) && each.second.use_count() == 1;
  });
}

void TaskWorkers::report(const std::set<std::string>& led_types, std::vector<std::string>& problems,
                         std::vector<std::string>& warnings) const {
  const auto add = [&](const WorkerKeeper& worker, const char* role, const std::string& name,
                       bool is_needed) {
    const std::string& obstacle = worker.obstacle();
    if (obstacle.empty() && (worker.has_started() || !is_booting_)) return;
    (worker.has_started() && !is_needed ? warnings : problems)
        .push_back(fmt::format("the {} worker of {} {}", role, name,
                               obstacle.empty() ? "is starting" : obstacle));
  };
  for (const auto& [program, worker] : handlers_)
    add(*worker, "handler", program, led_types.contains(kWorkerPrefix + program));
  for (const auto& [key, worker] : workers_) add(*worker, "task", key.first, false);
}

template <typename Visit>
void TaskWorkers::for_each_worker(const Visit& visit) {
  // A box that shuts down still finishes its calls.
  for (const auto& [program, worker] : handlers_) visit(*worker);
  if (is_stopped_) return;
  for (const auto& [key, worker] : workers_) visit(*worker);
}

net::Source::Wait TaskWorkers::wait(bool /*accepts_input*/) {
  Wait wait;
  for_each_worker([&](const WorkerKeeper& worker) {
    wait = {epoll_.descriptor(), std::min(wait.deadline, worker.deadline())};
  });
  return wait;
}

void TaskWorkers::read(const Turn& turn) {
  if (turn.readable) epoll_.ready();
  for_each_worker([&](WorkerKeeper& worker) {
    if (turn.readable || turn.now >= worker.deadline()) worker.work(turn.now);
  });
}

}  // namespace ovid::workers
