#include "harness/faults/late_handlers.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "entities/decorator.hpp"
#include "entities/trace.hpp"
#include "sim/faults/schedule.hpp"

namespace ovid::harness {
namespace {

/// Gives a handler what a request to a worker would: the time, but no access to the step.
class DetachedEnvironment final : public entities::Environment {
 public:
  DetachedEnvironment(agent::StepTime time, const app::RandomBelow& random)
      : time_(time), random_(random) {}

  base::Duration now() override { return use_time().elapsed; }
  base::Duration unix_time() override { return use_time().unix_time; }
  std::uint32_t choose(std::uint32_t count) override {
    return static_cast<std::uint32_t>(random_(count));
  }
  agent::StepTime peek_time() override { return time_; }

  bool used_time = false;

 private:
  agent::StepTime use_time() {
    used_time = true;
    return time_;
  }

  const agent::StepTime time_;
  const app::RandomBelow& random_;
};

class LateHandlers final : public Plugin {
 public:
  explicit LateHandlers(ServiceRun& run)
      : run_(run),
        random_(generator_of(run.seed ^ 0x6c617465)),
        is_enabled_(std::ranges::count(run.scenario.faults, sim::Verb::Pause) > 0 &&
                    run.scenario.may_overload() && random_(2) == 0),
        fault_odds_(std::uint64_t{4} << random_(4)) {}

  void started(SimulatedBox& box) override { workers_[box.number] = {}; }

  /// A box runs handlers only at the end of a turn.
  void turn_ends(SimulatedBox& box) override {
    box_ = box.number;
    if (!is_busy()) return;
    Worker& worker = workers_.at(box_);
    if (run_.world().now() < worker.until) return run_.world().wake_at({box_}, worker.until);
    *std::exchange(worker.late, nullptr) = std::move(worker.end);
    worker.turn->is_known = true;
  }

  bool has_had_fault() const { return has_had_fault_; }
  bool is_busy() const { return is_enabled_ && workers_.at(box_).late != nullptr; }

  bool is_unavailable() const {
    const auto worker = workers_.find(box_);
    return worker != workers_.end() && !worker->second.late &&
           run_.world().now() < worker->second.until;
  }

  entities::Outcome handle(entities::Application& code, const entities::Event& event,
                           const entities::StoredState* state, entities::Environment& environment) {
    Worker& worker = workers_.at(box_);
    const base::Time now = run_.world().now();
    const base::Time quiet(sim::quiet_from(run_.scenario.length));
    if (worker.late) throw entities::Postponed{worker.turn};
    if (now < worker.until) throw entities::Unavailable{"the worker is restarting"};
    if (!is_enabled_ || now >= quiet || random_(fault_odds_) != 0)
      return code.handle(event, state, environment);

    // A few faults outlast the timeouts of calls.
    const std::uint64_t ms_max = random_(64) == 0 ? 8000 : std::uint64_t{1} << random_(8);
    worker.until = std::min(now + std::chrono::milliseconds(1 + random_(ms_max)), quiet);
    if (random_(8) == 0) {
      report("worker unavailable", code, event);
      return handle(code, event, state, environment);
    }
    DetachedEnvironment detached(environment.peek_time(), random_);
    worker.end = {true, run_handler(code, event, state, detached), detached.used_time};
    if (random_(8) == 0) worker.end.outcome.reset();
    report(worker.end.outcome ? "handler answered late" : "handler lost its outcome", code, event);
    worker.late = std::make_shared<entities::LateOutcome>();
    worker.turn = std::make_shared<entities::LateOutcome>();
    run_.world().wake_at({box_}, worker.until);
    throw entities::Postponed{worker.late};
  }

 private:
  struct Worker {
    base::Time until{};                             // the end of its latest fault
    std::shared_ptr<entities::LateOutcome> late{};  // null unless a handler is running
    entities::LateOutcome end{};                    // what `late` will become
    std::shared_ptr<entities::LateOutcome> turn{};  // for the steps that find the worker busy
  };

  void report(const std::string& fault, const entities::Application& code,
              const entities::Event& event) {
    has_had_fault_ = true;
    ++run_.coverage.states[fault];
    if (!run_.world().traces_agents()) return;
    const entities::Schema& schema = code.schema();
    observe::AgentEvent traced{
        .kind = observe::AgentEvent::Kind::Fault,
        .text = fmt::format("{}: {}/{}", fault, text_of(schema.shown(event.entity)),
                            schema.shown_method(event.entity.type, event.method))};
    run_.world().trace_agents({&traced, 1});
  }

  ServiceRun& run_;
  const app::RandomBelow random_;
  const bool is_enabled_;
  const std::uint64_t fault_odds_;                // for each handler
  std::map<cluster::BoxNumber, Worker> workers_;  // of the latest process of each box
  cluster::BoxNumber box_ = 0;                    // whose turn it is
  bool has_had_fault_ = false;
};

class SometimesLate final : public entities::Decorator {
 public:
  SometimesLate(ServiceRun& run, std::shared_ptr<entities::Application> code)
      : Decorator(std::move(code)), run_(run) {}

  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override {
    return run_.find<LateHandlers>()->handle(decorated(), event, state, environment);
  }
  bool is_busy() const override { return run_.find<LateHandlers>()->is_busy(); }
  bool is_unavailable() const override { return run_.find<LateHandlers>()->is_unavailable(); }

 private:
  ServiceRun& run_;
};

}  // namespace

std::unique_ptr<Plugin> make_late_handlers(ServiceRun& run) {
  return std::make_unique<LateHandlers>(run);
}

bool has_had_worker_fault(const ServiceRun& run) {
  return run.find<LateHandlers>()->has_had_fault();
}

std::shared_ptr<entities::Application> with_late_handlers(
    ServiceRun& run, const entities::Application& original,
    std::shared_ptr<entities::Application> code) {
  if (!original.can_be_late()) return code;
  return std::make_shared<SometimesLate>(run, std::move(code));
}

}  // namespace ovid::harness
