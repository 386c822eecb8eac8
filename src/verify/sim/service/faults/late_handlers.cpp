#include "verify/sim/service/faults/late_handlers.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/kind.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "runtime/workers/supervision/gathered_reply.hpp"
#include "runtime/workers/supervision/handler_worker.hpp"
#include "verify/sim/faults/schedule.hpp"
#include "verify/sim/service/checkers/group_checker.hpp"

namespace ovid::service_sim {
namespace {

/// Gives a handler what a request to a worker would: the time and the level, but not the step.
class DetachedEnvironment final : public entities::Environment {
 public:
  DetachedEnvironment(agent::StepTime time, agent::Level level, const app::RandomBelow& random)
      : time_(time), level_(level), random_(random) {}

  base::Duration now() override { return use_time().elapsed; }
  base::Duration unix_time() override { return use_time().unix_time; }
  std::uint32_t choose(std::uint32_t count) override {
    return static_cast<std::uint32_t>(random_(count));
  }
  agent::StepTime peek_time() override { return time_; }
  agent::Level level() override { return level_; }

  bool used_time = false;

 private:
  agent::StepTime use_time() {
    used_time = true;
    return time_;
  }

  const agent::StepTime time_;
  const agent::Level level_;
  const app::RandomBelow& random_;
};

/// The faults of one seed, which all its workers share.
struct WorkerFaults {
  /// What a handler does that would throw kExpectedException.
  enum class Bug : std::uint8_t { Throws, Hangs, Crashes };

  explicit WorkerFaults(ServiceRun& seed_run)
      : run(seed_run),
        random(generator_of(run.seed ^ 0x6c617465)),
        is_enabled(std::ranges::count(run.scenario.faults, sim::Verb::Pause) > 0 &&
                   run.scenario.may_overload() && random(2) == 0),
        odds(std::uint64_t{4} << random(4)),
        bug(static_cast<Bug>(random(3))),
        is_pipelined(random(4) != 0) {}

  base::Time now() const { return run.world().now(); }
  base::Time quiet() const { return base::Time(sim::quiet_from(run.scenario.length)); }
  /// Only a hang reaches the deadline.
  base::Duration deadline() const {
    return std::chrono::milliseconds(bug == Bug::Hangs ? 400 : 10000);
  }
  /// A few delays outlast the timeouts of calls.
  base::Time some_time_later() const {
    const std::uint64_t ms_max =
        random(64) == 0 && bug != Bug::Hangs ? 8000 : std::uint64_t{1} << random(8);
    return std::min(now() + std::chrono::milliseconds(1 + random(ms_max)),
                    std::max(quiet(), now()));
  }
  /// Returns when the first workers of a box that starts now will have greeted.
  base::Time end_of_first_start() const {
    if (now() >= quiet() || start_random(2) == 0) return now();
    return std::min(now() + std::chrono::milliseconds(start_random(8000)), quiet());
  }

  void report(const std::string& fault, const std::string& subject) {
    has_begun = true;
    ++run.coverage.states[fault];
    if (!run.world().traces_agents()) return;
    observe::AgentEvent traced{.kind = observe::AgentEvent::Kind::Fault,
                               .text = fmt::format("{}: {}", fault, subject)};
    run.world().trace_agents({&traced, 1});
  }

  ServiceRun& run;
  const app::RandomBelow random;
  const app::RandomBelow start_random = generator_of(run.seed ^ 0x736c6f77);
  const bool is_enabled;
  const std::uint64_t odds;  // against a fault, for each handler
  const Bug bug;
  const bool is_pipelined;
  bool has_begun = false;
  base::Time changed_at{};  // See last_worker_change().
};

/// What the successive processes of one worker have in common.
struct SimulatedProgram {
  WorkerFaults& faults;
  const std::string agent;
  const std::shared_ptr<entities::Application> code;
  const std::uint32_t version;
  const base::Time first_greeting;
  /// Only these handlers have hung or kept crashing, so the supervision must fail no other.
  std::set<std::pair<entities::EntityId, std::string>> culprits{};
  int deaths = 0;  // since a handler has last finished
};

class SimulatedProcess final : public workers::HandlerProcess {
 public:
  SimulatedProcess(SimulatedProgram& program, base::Time now)
      : Process(now, std::chrono::seconds(10)), program_(program), faults_(program.faults) {
    // The next attempt to start may be 5 s away.
    const bool fails = program.deaths > 0 && now + std::chrono::seconds(5) < faults_.quiet() &&
                       faults_.random(4) == 0;
    if (fails) faults_.report("worker unavailable", program.agent);
    fate_ = {
        fails ? Fate::Kind::Crashes : Fate::Kind::Succeeds,
        program.deaths > 0 ? faults_.some_time_later() : std::max(now, program.first_greeting)};
  }

  bool is_pipelined() const override { return faults_.is_pipelined; }
  void handle(const entities::HandlerInput& input, OnFinished on_finished) override {
    requests_.emplace_back(input, std::move(on_finished));
  }
  void kill(workers::Lifecycle::Ending reason) override { state().kill(std::move(reason)); }
  void work(base::Time /*now*/) override {
    if (lifecycle().is_killed()) end({});
    wait({});
  }
  base::Time deadline() const override {
    if (!lifecycle().is_open() || (!fate_ && !requests_.empty())) return {};
    return fate_ ? fate_->at : base::kNever;
  }

  /// No time passes within a turn, so this does only what is due.
  bool wait(base::Duration /*timeout*/) override {
    bool has_acted = false;
    while (lifecycle().is_open() && (fate_ || !requests_.empty())) {
      if (!fate_) fate_ = run_first();
      if (faults_.now() < fate_->at) break;
      meet(*std::exchange(fate_, std::nullopt));
      has_acted = true;
    }
    return has_acted;
  }

 private:
  /// Says how the start or the first request ends.
  struct Fate {
    enum class Kind : std::uint8_t { Succeeds, Crashes, IsInterrupted };
    Kind kind;
    base::Time at;
    entities::Finished finished{};
  };

  Fate run_first() {
    const auto& [event, stored, time, level] = requests_.front().first;
    DetachedEnvironment environment(time, level, faults_.random);
    Fate fate{Fate::Kind::Succeeds, faults_.now()};
    fate.finished.outcome =
        run_handler(*program_.code, event, stored ? &*stored : nullptr, environment);
    fate.finished.used_time = environment.used_time;
    if (faults_.now() >= faults_.quiet()) return fate;
    const auto report = [this, &event = requests_.front().first.event](const char* fault) {
      const entities::Schema& schema = program_.code->schema();
      faults_.report(fault, text_of(schema.shown(event.entity)) +
                                (entities::is_hidden(event.method)
                                     ? ""
                                     : "/" + schema.shown_method(event.entity.type, event.method)));
    };
    if (faults_.bug != WorkerFaults::Bug::Throws &&
        fate.finished.outcome.text.ends_with(kExpectedException)) {
      program_.culprits.emplace(event.entity, event.method);
      const bool hangs = faults_.bug == WorkerFaults::Bug::Hangs;
      report(hangs ? "handler hung" : "handler crashed");
      return {Fate::Kind::Crashes, hangs ? base::kNever : faults_.now()};
    }
    if (faults_.random(faults_.odds) != 0) return fate;
    fate.at = faults_.some_time_later();
    // A third death in a row would fail the handler.
    if (program_.deaths < 2 && faults_.random(8) == 0)
      fate.kind = faults_.random(2) == 0 ? Fate::Kind::Crashes : Fate::Kind::IsInterrupted;
    report(fate.kind == Fate::Kind::Succeeds ? "handler answered late"
                                             : "handler lost its outcome");
    return fate;
  }

  void end(workers::Lifecycle::Ending ending) {
    faults_.changed_at = faults_.now();
    state().exit(std::move(ending));
  }

  void meet(Fate fate) {
    using Death = workers::Lifecycle::Cause;
    if (fate.kind != Fate::Kind::Succeeds) {
      ++program_.deaths;
      return end(
          {fate.kind == Fate::Kind::Crashes ? Death::Crash : Death::Interruption, "has ended"});
    }
    if (!lifecycle().has_greeted()) {
      if (faults_.now() > lifecycle().started()) faults_.changed_at = faults_.now();
      return state().greet();
    }
    program_.deaths = 0;
    const OnFinished on_finished = std::move(requests_.front().second);
    requests_.pop_front();
    on_finished(std::move(fate.finished));
  }

  SimulatedProgram& program_;
  WorkerFaults& faults_;
  std::deque<std::pair<entities::HandlerInput, OnFinished>> requests_;
  std::optional<Fate> fate_;
};

class SimulatedWorker final : public workers::HandlerWorker {
 public:
  SimulatedWorker(SimulatedProgram program, cluster::BoxNumber box)
      : HandlerWorker({.now = [this] { return program_.faults.now(); },
                       .launch =
                           [this](base::Time now) {
                             return std::make_unique<SimulatedProcess>(program_, now);
                           },
                       .log = [](base::Severity, std::string_view) {},
                       .explain_obstacle = [](const workers::Restarts&) { return kWorkerOutage; },
                       .version = program.version}),
        program_(std::move(program)),
        box_(box) {}

  RunId start(entities::HandlerInput input, base::Duration /*deadline*/) override {
    check_gathered_reply(input);
    std::pair handler(input.event.entity, input.event.method);
    const RunId id = HandlerWorker::start(std::move(input), program_.faults.deadline());
    handlers_.emplace(id, std::move(handler));
    return id;
  }

  /// The checker tolerates only the failures that end with kExpectedException.
  Progress take(RunId id) override {
    Progress progress = HandlerWorker::take(id);
    wake_when_due();
    if (std::holds_alternative<entities::Pending>(progress)) return progress;
    std::string* why = nullptr;
    if (auto* suspended = std::get_if<entities::Suspended>(&progress))
      why = &suspended->why.append(kSuspensionMark);
    if (auto* finished = std::get_if<entities::Finished>(&progress);
        finished && finished->outcome.end == entities::Outcome::End::Failed)
      why = &finished->outcome.text;
    const auto handler = handlers_.extract(id).mapped();
    // A method that hangs for several entities is suspended for all.
    const auto is_to_blame = [&](const auto& culprit) {
      return culprit == handler ||
             (std::holds_alternative<entities::Suspended>(progress) &&
              culprit.first.type == handler.first.type && culprit.second == handler.second);
    };
    if (why && !why->ends_with(kExpectedException) &&
        std::ranges::any_of(program_.culprits, is_to_blame)) {
      *why += std::string(": ") + kExpectedException;
      ++program_.faults.run.coverage.states["handler failed by its supervision"];
    }
    return progress;
  }

  void abandon(RunId id) override {
    handlers_.erase(id);
    HandlerWorker::abandon(id);
  }

  std::optional<base::Duration> suspension_of(const entities::Event& event,
                                              base::Duration /*deadline*/) const override {
    return HandlerWorker::suspension_of(event, program_.faults.deadline());
  }

  void wake_when_due() const { program_.faults.run.world().wake_at({box_}, deadline()); }

 private:
  /// If the box records an outcome without its worker, the state must be that of the handler.
  void check_gathered_reply(const entities::HandlerInput& input) const {
    const auto recorded = workers::gathered_reply(input, program_.version);
    if (!recorded) return;
    DetachedEnvironment environment(input.time, input.level, program_.faults.random);
    const std::string expected =
        run_handler(*program_.code, input.event, &input.state.value(), environment).state;
    if (expected.empty()) return;  // A run ahead may have a reply that the host will ignore.
    const auto canonical = [](const std::string& state) {
      return nlohmann::json::parse(state, nullptr, false).dump();
    };
    ServiceRun& run = program_.faults.run;
    ++run.coverage.states["outcome gathered without the worker"];
    if (canonical(recorded->state) != canonical(expected))
      run.fail(fmt::format("{}: a box has given {} the state {} in a gather; expected {}",
                           program_.agent, text_of(input.event.entity), recorded->state, expected));
  }

  SimulatedProgram program_;
  const cluster::BoxNumber box_;
  std::map<RunId, std::pair<entities::EntityId, std::string>> handlers_;
};

class LateHandlers final : public Plugin {
 public:
  explicit LateHandlers(ServiceRun& run) : faults_(run) {}

  void configure(cluster::Settings& settings) override {
    if (!faults_.is_enabled) return;
    const auto box = next_box_ = std::make_shared<BoxProcess>();
    settings.find_kind = entities::with_runners(
        settings.find_kind, [this, box, find_kind = settings.find_kind](
                                const std::string& agent, const std::string& type,
                                const std::shared_ptr<entities::Application>& code) {
          std::shared_ptr<SimulatedWorker>& worker = box->workers[{agent, type}];
          if (worker) return worker;
          worker = std::make_shared<SimulatedWorker>(
              SimulatedProgram{faults_, agent, code, find_kind(type)->version, box->first_greeting},
              box->number);
          worker->work(faults_.now());  // A real worker has been running since its box started.
          return worker;
        });
    // The host of a shard creates its worker, and a follower has no host.
    settings.worker_state = [this, box](const std::string& agent, const std::string& type) {
      const auto worker = box->workers.find({agent, type});
      if (worker != box->workers.end()) return worker->second->state();
      return faults_.now() < box->first_greeting ? cluster::WorkerState::Unavailable
                                                 : cluster::WorkerState::Ready;
    };
  }

  void started(SimulatedBox& box) override {
    if (!faults_.is_enabled) return;
    BoxProcess& process = *(boxes_[box.number] = next_box_);
    process.number = box.number;
    process.first_greeting = faults_.end_of_first_start();
    if (process.first_greeting > faults_.now() && has_application())
      faults_.report("worker slow to start", "box " + box.name);
  }

  /// A box runs handlers only at the end of a turn.
  void turn_ends(SimulatedBox& box) override {
    if (!faults_.is_enabled) return;
    for (const auto& [key, worker] : boxes_.at(box.number)->workers) {
      while (faults_.now() >= worker->deadline()) worker->work(faults_.now());
      worker->wake_when_due();
    }
  }

  bool has_had_fault() const { return faults_.has_begun; }

  bool has_worker(cluster::BoxNumber box) const {
    if (!faults_.is_enabled) return true;
    const BoxProcess& process = *boxes_.at(box);
    return faults_.now() >= process.first_greeting &&
           std::ranges::all_of(process.workers,
                               [](const auto& each) { return each.second->is_ready(); });
  }

  base::Time last_change() const {
    base::Time last = faults_.changed_at;
    for (const auto& [number, process] : boxes_)
      if (process->first_greeting <= faults_.now()) last = std::max(last, process->first_greeting);
    return last;
  }

 private:
  bool has_application() const {
    return std::ranges::any_of(faults_.run.grid.agents, [this](const auto& each) {
      return faults_.run.kind_of(each.first).application != nullptr;
    });
  }

  struct BoxProcess {
    cluster::BoxNumber number = 0;
    base::Time first_greeting{};  // Its workers have started by then.
    /// The key is the name and the type of an agent.
    std::map<std::pair<std::string, std::string>, std::shared_ptr<SimulatedWorker>> workers{};
  };

  WorkerFaults faults_;
  std::shared_ptr<BoxProcess> next_box_;  // from configure() until started()
  std::map<cluster::BoxNumber, std::shared_ptr<BoxProcess>> boxes_;
};

}  // namespace

std::unique_ptr<Plugin> make_late_handlers(ServiceRun& run) {
  return std::make_unique<LateHandlers>(run);
}

bool has_had_worker_fault(const ServiceRun& run) {
  return run.find<LateHandlers>()->has_had_fault();
}

bool has_worker(const ServiceRun& run, cluster::BoxNumber box) {
  return run.find<LateHandlers>()->has_worker(box);
}

base::Time last_worker_change(const ServiceRun& run) {
  return run.find<LateHandlers>()->last_change();
}

}  // namespace ovid::service_sim
