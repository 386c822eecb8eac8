#include "runtime/workers/box_workers.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/call_meter.hpp"
#include "agents/entities/kind.hpp"
#include "agents/entities/relay/relay.hpp"
#include "agents/entities/signature.hpp"
#include "platform/zeromq/now.hpp"
#include "replication/config/registry.hpp"
#include "runtime/workers/supervision/handler_worker.hpp"
#include "runtime/workers/supervision/task_worker.hpp"
#include "runtime/workers/worker_application.hpp"
#include "runtime/workers/worker_process.hpp"

namespace ovid::workers {
namespace {

constexpr std::chrono::seconds kReportedHandlerTime{5};

/// Returns "shop" for "python:shop".
std::string program_of(const std::string& type) {
  return type.substr(type.find(':') + 1);
}

WorkerProcess::Setup setup_of(const app::AgentKind& kind, WorkerProcess::Role role, WorkerLog log,
                              WorkerExits& exits) {
  return {.program = kind.application->worker(),
          .role = role,
          .code = WorkerProcess::Code{kind.version, kind.code_hash},
          .log = std::move(log),
          .exits = &exits};
}

/// Returns what a client is told. The obstacle itself may have paths and the program's output.
std::string unavailability_text(const Restarts& restarts, const entities::WorkerProgram& program) {
  const std::filesystem::path file = program.command.back();
  std::error_code error;
  const char* cause = restarts.has_found_other_code() ? "has changed" : "cannot start";
  const bool needs_file = program.sources.empty() || file.has_parent_path();  // unlike a module
  if (needs_file && !exists(file, error) && !error) cause = "is missing";
  return fmt::format(
      "the application's worker is unavailable: the program {} {}; see `ovid status`",
      file.filename().string(), cause);
}

/// A box that a change removes from the agent may have to lead until its replicas have moved.
bool may_lead(const cluster::Layout& layout, const std::string& agent, const std::string& box) {
  if (std::ranges::count(layout.spec.agents.at(agent).boxes, box) > 0) return true;
  const auto number = layout.spec.boxes.find(box);
  return number != layout.spec.boxes.end() &&
         std::ranges::any_of(layout.groups, [&](const auto& each) {
           return each.second.agent == agent && each.second.is_on(number->second);
         });
}

}  // namespace

std::shared_ptr<HandlerWorker> BoxWorkers::handler_worker(const Key& key) {
  if (const auto known = handlers_.find(key); known != handlers_.end()) return known->second;
  const app::AgentKind& kind = app::kind_of(kinds_, key.second);
  const auto log = [this, agent = key.first, name = program_of(key.second)](base::Severity severity,
                                                                            std::string_view text) {
    log_(agent, severity, fmt::format("{}: handler worker: {}", name, text), {});
  };
  const auto setup = std::make_shared<const WorkerProcess::Setup>(
      setup_of(kind, WorkerProcess::Role::Handlers, log, exits_));
  HandlerWorker::Parts parts{
      net::now,
      [this, key, setup, is_of_first_layout = !has_layout_](base::Time now) {
        const Restarts& restarts = handlers_.at(key)->restarts();
        const base::Duration timeout = is_of_first_layout && !restarts.has_started()
                                           ? kWorkerStartTimeout
                                           : restarts.start_timeout(setup->program.start_timeout);
        return std::make_unique<WorkerProcess>(*setup, &epoll_, now, timeout);
      },
      log,
      [setup](const Restarts& restarts) { return unavailability_text(restarts, setup->program); }};
  if (!setup->program.checks_json)
    parts.bind = std::bind_front(&entities::Signatures::bind,
                                 entities::Signatures(kind.application->schema()));
  // The step that would log the failure never comes if the caller has given up.
  parts.on_timeout = [this, agent = key.first, log, &schema = kind.application->schema()](
                         const entities::Event& event, const std::string& error,
                         bool is_suspended) {
    log(base::Severity::Warning, "hangs in " + entities::shown_handler(schema, event));
    if (entities::CallMeter* meter = find_meter_ ? find_meter_(agent) : nullptr)
      meter->record_timeout(event, error, is_suspended);
  };
  parts.version = kind.version;
  return handlers_[key] = std::make_shared<HandlerWorker>(std::move(parts));
}

std::shared_ptr<TaskWorker> BoxWorkers::task_worker(const Key& key) {
  if (const auto known = tasks_.find(key); known != tasks_.end()) return known->second;
  const app::AgentKind& kind = app::kind_of(kinds_, key.second);
  const auto log = [this, agent = key.first](base::Severity severity, std::string_view text,
                                             const base::LogFields& fields = {}) {
    log_(agent, severity, fmt::format("{}: task worker: {}", agent, text), fields);
  };
  WorkerProcess::Setup setup = setup_of(kind, WorkerProcess::Role::Tasks, log, exits_);
  setup.schema = &kind.application->schema();
  setup.attempt_log = log;
  const auto launch = [this, setup](base::Time now) {
    return std::make_unique<WorkerProcess>(setup, &epoll_, now);
  };
  // The process of such an attempt is gone, so another one calls the application's hook.
  const auto on_crash = [this, key,
                         &schema = kind.application->schema()](entities::FailureReport failure) {
    failure.name = schema.shown_task(failure.name);
    if (const auto found = handlers_.find(key); found != handlers_.end())
      found->second->report(failure);
  };
  auto worker = std::make_shared<TaskWorker>(TaskWorker::Parts{net::now, launch, log, on_crash});
  // A relay starts only the tasks of the schema, so without any its worker needs no process.
  if (!kind.application->schema().tasks.empty()) tasks_.emplace(key, worker);
  return worker;
}

cluster::FindKind BoxWorkers::with_handler_workers(cluster::FindKind find) {
  return entities::with_runners(
      std::move(find),
      [this](const std::string& agent, const std::string& type, const auto& /*code*/) {
        return handler_worker({agent, type});
      });
}

std::unique_ptr<cluster::Relay> BoxWorkers::make_relay(cluster::Relay::Parts box) {
  const app::AgentKind& kind = app::kind_of(kinds_, box.type);
  auto worker = task_worker({box.agent, box.type});
  return entities::make_relay(std::move(box), kind.application, std::move(worker));
}

cluster::WorkerState BoxWorkers::state_of(const std::string& agent, const std::string& type) const {
  const Key key(agent, type);
  const auto handlers = handlers_.find(key);
  if (handlers == handlers_.end()) return cluster::WorkerState::Unavailable;
  const auto tasks = tasks_.find(key);
  if (tasks == tasks_.end() || tasks->second->is_ready()) return handlers->second->state();
  return std::max(handlers->second->state(), tasks->second->restarts().can_start()
                                                 ? cluster::WorkerState::Restarting
                                                 : cluster::WorkerState::WithoutTasks);
}

void BoxWorkers::follow(const cluster::Layout& layout, const std::string& box) {
  if (WorkerLoader* loader = worker_loader(kinds_)) loader->begin_serving();
  std::set<Key> wanted;
  for (const auto& [name, agent] : layout.spec.agents) {
    if (agent.logging != cluster::Logging::Keyed || !may_lead(layout, name, box)) continue;
    const app::AgentKind& kind = app::kind_of(kinds_, agent.type);
    if (!kind.application) continue;
    const Key& key = *wanted.emplace(name, agent.type).first;
    handler_worker(key);
    if (!kind.application->schema().tasks.empty()) task_worker(key);
  }
  has_layout_ |= !layout.spec.agents.empty();
  // An added box starts the workers of its own file, and keeps them while the grid admits it.
  if (layout.change)
    for (const auto& [name, agent] : layout.change->target.agents)
      if (std::ranges::contains(agent.boxes, box)) wanted.emplace(name, agent.type);
  const auto is_unused = [&](const auto& each) {
    return !wanted.contains(each.first) && each.second.use_count() == 1;
  };
  std::erase_if(handlers_, is_unused);
  std::erase_if(tasks_, is_unused);
  const auto has_started = [](const auto& each) { return each.second->restarts().has_started(); };
  if (has_layout_ && std::ranges::all_of(tasks_, has_started) &&
      std::ranges::all_of(handlers_, has_started))
    is_booting_ = false;
}

bool BoxWorkers::is_starting() const {
  const auto is_pending = [](const auto& each) {
    return !each.second->restarts().has_started() && each.second->restarts().obstacle().empty();
  };
  return is_booting_ &&
         (std::ranges::any_of(handlers_, is_pending) || std::ranges::any_of(tasks_, is_pending));
}

std::vector<std::pair<std::string, std::string>> BoxWorkers::hanging_methods(
    const std::string& agent, const std::string& type) const {
  const auto found = handlers_.find({agent, type});
  if (found == handlers_.end()) return {};
  return found->second->hanging_methods();
}

void BoxWorkers::stop() {
  is_stopped_ = true;
  for (const auto& [key, worker] : tasks_) worker->stop();
}

void BoxWorkers::report(const std::set<std::string>& led_types, std::vector<std::string>& problems,
                        std::vector<std::string>& warnings,
                        std::map<std::string, std::string>& workers) const {
  const auto add = [&](const Restarts& restarts, const char* role, const std::string& name,
                       bool is_needed) {
    const std::string& obstacle = restarts.obstacle();
    if (obstacle.empty() && (restarts.has_started() || !is_booting_)) return;
    const std::string text = fmt::format("the {} worker of {} {}", role, name,
                                         obstacle.empty() ? "is starting" : obstacle);
    (restarts.has_started() && !is_needed ? warnings : problems).push_back(text);
    workers[text] = fmt::format("{} worker of {}", role, name);
  };
  for (const auto& [key, worker] : handlers_) {
    add(worker->restarts(), "handler", program_of(key.second), led_types.contains(key.second));
    if (const entities::Event* event = worker->running_for(kReportedHandlerTime)) {
      const entities::Schema& schema = app::kind_of(kinds_, key.second).application->schema();
      warnings.push_back(
          fmt::format("{} waits for {}, which has been running for over {} s", key.first,
                      entities::type_and_method(schema, event->entity.type, event->method),
                      kReportedHandlerTime.count()));
    }
  }
  for (const auto& [key, worker] : tasks_) {
    add(worker->restarts(), "task", key.first, false);
    for (const std::string& warning : worker->warnings(net::now()))
      warnings.push_back(fmt::format("the task worker of {} {}", key.first, warning));
  }
}

template <typename Visit>
void BoxWorkers::for_each_worker(const Visit& visit) {
  // A box that shuts down still finishes its calls.
  for (const auto& [key, worker] : handlers_) visit(*worker);
  if (is_stopped_) return;
  for (const auto& [key, worker] : tasks_) visit(*worker);
}

net::Source::Wait BoxWorkers::wait(bool /*accepts_input*/) {
  Wait wait;
  for_each_worker([&](const auto& worker) {
    wait = {epoll_.descriptor(), std::min(wait.deadline, worker.deadline())};
  });
  wait.deadline = std::min(wait.deadline, exits_.deadline());
  return wait;
}

void BoxWorkers::read(const Turn& turn) {
  if (turn.readable) epoll_.ready();
  if (turn.now >= exits_.deadline()) exits_.work(turn.now);
  for_each_worker([&](auto& worker) {
    if (turn.readable || turn.now >= worker.deadline()) worker.work(turn.now);
  });
}

}  // namespace ovid::workers
