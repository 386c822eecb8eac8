#include "harness/faults/fake_tasks.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <exception>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "entities/relay.hpp"
#include "entities/trace.hpp"
#include "harness/faults/wrong_clocks.hpp"
#include "sim/faults/schedule.hpp"

namespace ovid::harness {
namespace {

enum class TaskFault : std::uint8_t { Fails, LosesResult, AnswersLate, Hangs };
constexpr std::array kTaskFaultStates{"task attempt failed", "task attempt lost its result",
                                      "task attempt answered late", "task attempt hung"};

/// Later attempts have no faults, since their back-off would outlast the run.
constexpr std::uint32_t kFaultyAttemptsMax = 4;
/// An attempt hangs only if its timeout passes within this time after the faults have ended.
constexpr base::Duration kHangOverrunMax = std::chrono::seconds(10);

/// See agent_releases.hpp for the earlier versions.
std::shared_ptr<entities::Application> application_at(const ServiceRun& run,
                                                      const app::AgentKind& current,
                                                      cluster::AgentVersion version) {
  for (const app::AgentKind& kind : *run.scenario.kinds)
    if (kind.type.name.starts_with(current.type.name + "@") && kind.version == version)
      return kind.application;
  return current.application;
}

}  // namespace

class FakeTasks::Runner final : public entities::TaskRunner, private entities::Environment {
 public:
  Runner(FakeTasks& all, Process& process, std::string agent,
         std::shared_ptr<entities::Application> application)
      : all_(all),
        run_(all.run_),
        process_(process),
        agent_(std::move(agent)),
        application_(std::move(application)) {}

  bool start(const entities::TaskAttempt& attempt, OnResult on_result) override {
    all_.on_attempt(*process_.box, agent_, attempt);
    const std::optional<TaskFault> fault = draw_fault(attempt);
    const entities::TaskResult failure{entities::TaskResult::End::Failed, "a simulated fault"};
    entities::TaskResult result = fault == TaskFault::Fails ? failure : execute(attempt);
    if (fault == TaskFault::Hangs) return true;
    if (fault == TaskFault::LosesResult) result = failure;
    base::Duration at = now() + std::chrono::milliseconds(1 + all_.random_(50));
    if (fault == TaskFault::AnswersLate)
      at = std::min(at + attempt.timeout + std::chrono::milliseconds(all_.random_(500)), quiet());
    process_.answers.emplace(base::Time(at), std::bind_front(std::move(on_result), result));
    run_.world().wake_at({process_.box->number}, process_.answers.begin()->first);
    return true;
  }

 private:
  base::Duration now() override { return run_.world().now().time_since_epoch(); }
  base::Duration unix_time() override { return kSimulatedEpoch + now(); }
  std::uint32_t choose(std::uint32_t count) override {
    return static_cast<std::uint32_t>(all_.random_(count));
  }
  base::Duration quiet() const { return sim::quiet_from(run_.scenario.length); }

  std::string describe(const entities::TaskAttempt& attempt) const {
    const entities::Schema& schema = application_->schema();
    return entities::invocation_text(schema.shown_task(attempt.name), attempt.arguments) + " of " +
           text_of(schema.shown(attempt.entity));
  }

  std::optional<TaskFault> draw_fault(const entities::TaskAttempt& attempt) {
    if (run_.scenario.faults.empty() || now() >= quiet() || attempt.number > kFaultyAttemptsMax ||
        all_.random_(all_.fault_odds_) != 0)
      return std::nullopt;
    const bool may_hang = now() + attempt.timeout < quiet() + kHangOverrunMax;
    const std::size_t drawn = all_.random_(kTaskFaultStates.size() - (may_hang ? 0 : 1));
    ++run_.coverage.states[kTaskFaultStates.at(drawn)];
    if (run_.world().traces_agents()) {
      observe::AgentEvent event{.kind = observe::AgentEvent::Kind::Fault,
                                .text = kTaskFaultStates.at(drawn) + (": " + describe(attempt))};
      run_.world().trace_agents({&event, 1});
    }
    return static_cast<TaskFault>(drawn);
  }

  entities::TaskResult execute(const entities::TaskAttempt& attempt) {
    if (const entities::TaskResult* known = all_.result_of(agent_, attempt.id)) {
      ++run_.coverage.states["task run twice"];
      return *known;
    }
    entities::TaskResult result;
    try {
      result = application_->fake(attempt, *this);
    } catch (const std::exception& error) {
      result = {entities::TaskResult::End::Failed, error.what()};
    }
    if (result.end != entities::TaskResult::End::Failed)
      return all_.results_[{agent_, attempt.id}] = result;
    run_.fail(fmt::format("{}: the fake of {} failed: {}", agent_, describe(attempt), result.text));
    return result;
  }

  FakeTasks& all_;
  ServiceRun& run_;
  Process& process_;
  const std::string agent_;
  const std::shared_ptr<entities::Application> application_;
};

FakeTasks::FakeTasks(ServiceRun& run)
    : run_(run),
      random_(generator_of(run.seed ^ 0x7461736b)),
      fault_odds_(std::uint64_t{3} << random_(4)) {}

void FakeTasks::configure(cluster::Settings& settings) {
  Process& process = processes_[settings.box] = {};
  settings.make_relay = [this, &process,
                         find_kind = settings.find_kind](cluster::Relay::Parts parts) {
    const auto application =
        application_at(run_, run_.kind_of(run_.id_of(parts.agent)), find_kind(parts.type)->version);
    auto runner = std::make_shared<Runner>(*this, process, parts.agent, application);
    return entities::make_relay(std::move(parts), application, std::move(runner));
  };
}

void FakeTasks::turn_ends(SimulatedBox& box) {
  auto& answers = processes_.at(box.name).answers;
  while (!answers.empty() && answers.begin()->first <= run_.world().now())
    answers.extract(answers.begin()).mapped()();
  if (!answers.empty()) run_.world().wake_at({box.number}, answers.begin()->first);
}

const entities::TaskResult* FakeTasks::result_of(const std::string& agent,
                                                 const std::string& id) const {
  const auto found = results_.find({agent, id});
  return found == results_.end() ? nullptr : &found->second;
}

}  // namespace ovid::harness
