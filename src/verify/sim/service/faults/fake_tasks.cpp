#include "verify/sim/service/faults/fake_tasks.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/check/determinism.hpp"
#include "agents/entities/check/task_ends.hpp"
#include "agents/entities/relay/relay.hpp"
#include "agents/entities/trace.hpp"
#include "verify/sim/faults/schedule.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"

namespace ovid::service_sim {
namespace {

using TaskEnd = entities::TaskResult::End;

enum class TaskFault : std::uint8_t {
  Fails,
  LosesResult,
  IsInterrupted,
  IsInterruptedLate,
  AnswersLate,
  Hangs
};
constexpr std::array kTaskFaultStates{"task attempt failed",
                                      "task attempt lost its result",
                                      "task attempt interrupted before its work",
                                      "task attempt interrupted after its work",
                                      "task attempt answered late",
                                      "task attempt hung"};

/// Later attempts have no faults, since their back-off would outlast the run.
constexpr std::uint32_t kFaultyAttemptsMax = 4;
/// These odds are the same in all seeds, because an application may run few tasks with limits.
constexpr std::uint64_t kLimitFaultOdds = 5;
/// In one of so many consecutive seeds, the first task of each name that has limits gives up.
constexpr std::uint64_t kGivingUpSeeds = 3;
/// An attempt hangs only if its timeout passes within this time after the faults have ended.
constexpr base::Duration kHangOverrunMax = std::chrono::seconds(10);
constexpr base::Duration kLongAttemptMax = std::chrono::seconds(5);
/// A delay that a fake asks for is cut to these, during the faults and after them.
constexpr base::Duration kFakedDelayMax = std::chrono::seconds(1);
constexpr base::Duration kQuietFakedDelayMax = std::chrono::milliseconds(50);
/// A delay stays whole if the task has a deadline that is at most this long.
constexpr base::Duration kReachedDeadlineMax = std::chrono::seconds(10);
/// A task with limits gives up if its fake asks for a delay in an attempt with this number.
constexpr std::uint32_t kDelayedAttemptsMax = 10;
/// The run fails if the body of a task without limits raises so many exceptions in a row.
constexpr std::uint32_t kExceptionsMax = 100;
/// This replaces the back-off after an exception, which would soon outlast the run.
constexpr base::Duration kExceptionDelay = std::chrono::milliseconds(250);

std::string attempt_text(const entities::Schema& schema, const entities::TaskAttempt& attempt) {
  return entities::invocation_text(schema.shown_task(attempt.name), attempt.arguments) + " of " +
         text_of(schema.shown(attempt.entity));
}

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

/// What the fakes of tasks and of outside services get.
class OutsideEnvironment final : public entities::Environment {
 public:
  OutsideEnvironment(const ServiceRun& run, const app::RandomBelow& random)
      : run_(run), random_(random) {}

  base::Duration now() override { return run_.world().now().time_since_epoch(); }
  base::Duration unix_time() override { return kSimulatedEpoch + now(); }
  std::uint32_t choose(std::uint32_t count) override {
    return static_cast<std::uint32_t>(random_(count));
  }

 private:
  const ServiceRun& run_;
  const app::RandomBelow& random_;
};

class FakeTasks::Runner final : public entities::TaskRunner {
 public:
  Runner(FakeTasks& all, Process& process, std::string agent,
         std::shared_ptr<entities::Application> application)
      : all_(all),
        run_(all.run_),
        environment_(all.run_, all.random_),
        process_(process),
        agent_(std::move(agent)),
        application_(std::move(application)) {}

  bool start(const entities::TaskAttempt& attempt, OnResult on_result) override {
    if (has_faults() && all_.random_(4 * all_.fault_odds_) == 0) {
      ++run_.coverage.states["task had to wait for its worker"];
      return false;
    }
    all_.on_attempt(*process_.box, agent_, attempt);
    FakedTask& task = all_.tasks_[{agent_, attempt.id}];
    const std::optional<TaskFault> fault = draw_fault(attempt);
    entities::TaskResult result = result_with(fault, attempt, task);
    process_.answers.emplace(
        time_of_answer(fault, attempt),
        Running{agent_, &task.attempts.emplace_back(FakedAttempt{attempt, base::Time(now())}),
                std::move(result), std::move(on_result)});
    run_.world().wake_at({process_.box->number}, process_.answers.begin()->first);
    return true;
  }

  /// Half of the attempts heed the signal, and fail at once.
  void cancel(const std::string& task_id) override {
    Answers& answers = process_.answers;
    for (auto next = answers.begin(); next != answers.end();) {
      const auto each = next++;
      FakedAttempt& attempt = *each->second.attempt;
      if (attempt.started.id != task_id || std::exchange(attempt.is_signalled, true)) continue;
      ++run_.coverage.states["running attempt signalled"];
      if (all_.random_(2) == 0) continue;
      Running running = std::move(answers.extract(each).mapped());
      running.result = {TaskEnd::Failed, "cancelled"};
      answers.emplace(base::Time(now()), std::move(running));
      run_.world().wake_at({process_.box->number}, base::Time(now()));
    }
  }

 private:
  base::Duration now() { return environment_.now(); }
  base::Duration quiet() const { return sim::quiet_from(run_.scenario.length); }

  std::string describe(const entities::TaskAttempt& attempt) const {
    return attempt_text(application_->schema(), attempt);
  }

  bool has_faults() { return !run_.scenario.faults.empty() && now() < quiet(); }
  const entities::Schema::Task& declaration_of(const entities::TaskAttempt& attempt) const {
    return *application_->schema().stored_task(attempt.name);
  }

  void note(const char* state, const entities::TaskAttempt& attempt) {
    ++run_.coverage.states[state];
    if (!run_.world().traces_agents()) return;
    observe::AgentEvent event{.kind = observe::AgentEvent::Kind::Fault,
                              .text = state + (": " + describe(attempt))};
    run_.world().trace_agents({&event, 1});
  }

  std::optional<TaskFault> draw_fault(const entities::TaskAttempt& attempt) {
    if (!has_faults() || attempt.number > kFaultyAttemptsMax) return std::nullopt;
    auto drawn = static_cast<std::size_t>(TaskFault::IsInterruptedLate);
    // Only an interruption repeats a task with one attempt, which its author may least expect.
    if (declaration_of(attempt).attempts != 1U || all_.random_(kLimitFaultOdds) != 0) {
      if (all_.random_(all_.fault_odds_) != 0) return std::nullopt;
      const bool may_hang = now() + attempt.timeout < quiet() + kHangOverrunMax;
      drawn = all_.random_(kTaskFaultStates.size() - (may_hang ? 0 : 1));
    }
    note(kTaskFaultStates.at(drawn), attempt);
    return static_cast<TaskFault>(drawn);
  }

  base::Time time_of_answer(std::optional<TaskFault> fault, const entities::TaskAttempt& attempt) {
    using std::chrono::milliseconds;
    if (fault == TaskFault::Hangs) return base::kNever;
    const base::Duration soon = now() + milliseconds(1 + all_.random_(50));
    base::Duration longer{};
    if (fault == TaskFault::AnswersLate)
      longer = attempt.timeout + milliseconds(all_.random_(500));
    else if (has_faults() && all_.random_(all_.long_odds_) == 0)
      longer = std::min(attempt.timeout, kLongAttemptMax) * environment_.choose(90) / 100;
    return base::Time(std::max(soon, std::min(soon + longer, quiet())));
  }

  entities::TaskResult result_with(std::optional<TaskFault> fault,
                                   const entities::TaskAttempt& attempt, FakedTask& task) {
    const bool is_interrupted =
        fault == TaskFault::IsInterrupted || fault == TaskFault::IsInterruptedLate;
    entities::TaskResult failure{is_interrupted ? TaskEnd::Interrupted : TaskEnd::Failed,
                                 entities::kSimulatedTaskError};
    if (fault && declaration_of(attempt).uses_fakes && !task.gives_up &&
        disturb_body(*fault, attempt))
      return failure;
    if (fault == TaskFault::Fails || fault == TaskFault::IsInterrupted) return failure;
    if (!task.result && !fault && has_faults() && declaration_of(attempt).may_give_up() &&
        (all_.random_(kLimitFaultOdds) == 0 ||
         (run_.seed % kGivingUpSeeds == 0 && !all_.have_given_up_.contains(attempt.name)))) {
      all_.have_given_up_.insert(attempt.name);
      const bool has_worked = all_.random_(2) == 0 && execute(attempt, task).is_final();
      note(has_worked ? "task gave up after its work" : "task gave up before its work", attempt);
      return give_up(attempt, task);
    }
    entities::TaskResult result = execute(attempt, task);
    return fault == TaskFault::LosesResult || is_interrupted ? failure : result;
  }

  /// May cut the body off or make it late, if the fault has no result. Returns whether it has.
  bool disturb_body(TaskFault fault, const entities::TaskAttempt& attempt) {
    using std::chrono::milliseconds;
    if (fault == TaskFault::AnswersLate) return false;
    const std::uint64_t drawn = all_.random_(3);
    if (drawn == 0) return false;
    if (drawn == 1) {
      ++run_.coverage.states["task attempt cut off"];
      all_.run_body(agent_, *application_, attempt, Body::CutOff);
      return true;
    }
    // Some come after all calls, since those could repair what they do.
    const base::Duration delay =
        all_.random_(3) == 0 ? entities::kDelayMax : milliseconds(1 << all_.random_(13));
    all_.late_.push_back({agent_, application_, attempt, delay});
    note("task attempt delayed until its task has ended", attempt);
    return true;
  }

  entities::TaskResult give_up(const entities::TaskAttempt& attempt, FakedTask& task) const {
    task.gives_up = true;
    return task.result.emplace(entities::simulated_giving_up(declaration_of(attempt)));
  }

  entities::TaskResult run_fake(const entities::TaskAttempt& attempt) try {
    return application_->fake(attempt, environment_);
  } catch (const std::exception& error) {
    return {TaskEnd::Failed, error.what()};
  }

  entities::TaskResult execute(const entities::TaskAttempt& attempt, FakedTask& task) {
    if (task.gives_up) return *task.result;
    if (declaration_of(attempt).uses_fakes) return execute_body(attempt, task);
    if (task.result) {
      ++run_.coverage.states["task run twice"];
      if (declaration_of(attempt).attempts == 1U) note("task run twice with attempts=1", attempt);
      if (declaration_of(attempt).may_give_up()) run_fake(attempt);
      return *task.result;
    }
    entities::TaskResult result = run_fake(attempt);
    if (result.ends_task()) result = checked_result(std::move(result));
    all_.on_end(agent_, attempt.name, result);
    if (result.ends_task()) return task.result.emplace(result);
    if (result.retry_after) return delayed(attempt, task, std::move(result));
    // The model knows whether anybody takes a result that cannot be stored.
    if (!result.is_final() && !result.text.ends_with(kExpectedException))
      run_.fail(
          fmt::format("{}: the fake of {} failed: {}", agent_, describe(attempt), result.text));
    return result;
  }

  entities::TaskResult execute_body(const entities::TaskAttempt& attempt, FakedTask& task) {
    entities::TaskResult result = all_.run_body(agent_, *application_, attempt, Body::Whole);
    const bool has_raised = !result.is_final() && !result.retry_after;
    task.exceptions = has_raised ? task.exceptions + 1 : 0;
    if (!has_raised) return result.is_final() ? result : delayed(attempt, task, std::move(result));
    if (declaration_of(attempt).may_give_up() && attempt.number >= kDelayedAttemptsMax)
      return give_up(attempt, task);
    if (task.exceptions >= kExceptionsMax)
      run_.fail(fmt::format("{}: a task never ends: {} has failed {} times in a row: {}", agent_,
                            describe(attempt), task.exceptions, result.text));
    run_.world().note_progress();
    result.retry_after = kExceptionDelay;
    return result;
  }

  /// Makes the delay that a fake asks for fit into the run.
  entities::TaskResult delayed(const entities::TaskAttempt& attempt, FakedTask& task,
                               entities::TaskResult failure) {
    const entities::Schema::Task& declared = declaration_of(attempt);
    if (declared.may_give_up() && attempt.number >= kDelayedAttemptsMax)
      return give_up(attempt, task);
    note("task asked for a delay", attempt);
    if (declared.give_up_after.value_or(entities::kDelayMax) > kReachedDeadlineMax)
      failure.retry_after =
          std::min(*failure.retry_after, now() < quiet() ? kFakedDelayMax : kQuietFakedDelayMax);
    return failure;
  }

  FakeTasks& all_;
  ServiceRun& run_;
  OutsideEnvironment environment_;
  Process& process_;
  const std::string agent_;
  const std::shared_ptr<entities::Application> application_;
};

FakeTasks::FakeTasks(ServiceRun& run)
    : run_(run),
      random_(generator_of(run.seed ^ 0x7461736b)),
      fault_odds_(std::uint64_t{3} << random_(4)),
      long_odds_(std::uint64_t{2} << random_(4)) {}

void FakeTasks::configure(cluster::Settings& settings) {
  Process& process = processes_[settings.box] = {};
  settings.make_relay = [this, &process,
                         find_kind = settings.find_kind](cluster::Relay::Parts parts) {
    const auto application =
        application_at(run_, run_.kind_of(run_.id_of(parts.agent)), find_kind(parts.type)->version);
    // A runner calls no handler, and a body that differs in its second run has a mistake.
    auto checked = std::make_shared<entities::DeterminismCheck>(application, nullptr);
    auto runner = std::make_shared<Runner>(*this, process, parts.agent, std::move(checked));
    return entities::make_relay(std::move(parts), application, std::move(runner));
  };
}

entities::TaskResult FakeTasks::run_body(const std::string& agent,
                                         entities::Application& application,
                                         const entities::TaskAttempt& attempt, Body body) {
  const entities::Schema& schema = application.schema();
  entities::FakeStates& fakes = fakes_[agent];
  OutsideEnvironment environment(run_, random_);
  entities::AttemptRun done = application.run_with_fakes(attempt, fakes, environment);
  done.result = checked_result(std::move(done.result));
  if (body == Body::CutOff && done.mistake.empty() && !done.calls.empty())
    done.calls.resize(1 + random_(done.calls.size()));
  run_.coverage.usage.steps += 1 + done.calls.size();
  if (run_.world().traces_agents() && !run_.groups.violation()) {
    using Traced = observe::AgentEvent::Kind;
    const std::string entity = text_of(schema.shown(attempt.entity));
    std::vector<observe::AgentEvent> events = trace_attempt(schema, attempt, done.calls, fakes);
    if (body == Body::Late) events.front().text += " comes late";
    if (done.mistake.empty() && body == Body::CutOff)
      events.push_back({Traced::Note, entity, "is cut off", "here"});
    else if (done.mistake.empty())
      events.push_back({Traced::Note, entity, verb_of(done.result), done.result.text});
    run_.world().trace_agents(events);
  }
  if (!done.mistake.empty()) {
    run_.fail(fmt::format("{}: the body of the task {} is wrong: {}", agent,
                          attempt_text(schema, attempt), done.mistake));
    return {TaskEnd::Failed, done.mistake};
  }
  if (body == Body::Whole) on_end(agent, attempt.name, done.result);
  for (const entities::OutsideCall& call : done.calls) fakes[call.fake] = call.state;
  if (!done.calls.empty()) on_calls(agent, done.calls);
  return done.result;
}

void FakeTasks::tick(SimulatedBox& /*box*/) {
  const base::Time now = run_.world().now();
  for (auto next = late_.begin(); next != late_.end() && !run_.groups.violation();) {
    const auto late = next++;
    const std::optional<base::Time> ended = end_of(late->agent, late->attempt.id);
    if (!ended || now < std::min(*ended + late->delay, base::Time(run_.scenario.length))) continue;
    ++run_.coverage.states["task attempt came late"];
    run_body(late->agent, *late->application, late->attempt, Body::Late);
    late_.erase(late);
  }
}

bool FakeTasks::has_late_attempt(const std::string& agent) const {
  return std::ranges::any_of(late_, [&](const LateAttempt& each) {
    return each.agent == agent && end_of(agent, each.attempt.id);
  });
}

void FakeTasks::turn_ends(SimulatedBox& box) {
  Process& process = processes_.at(box.name);
  Answers& answers = process.answers;
  const base::Time now = run_.world().now();
  while (!answers.empty() && answers.begin()->first <= now) {
    const Running running = std::move(answers.extract(answers.begin()).mapped());
    running.attempt->result = running.result;
    process.answered = running.attempt->answered = now;
    on_answer(box, running.agent, *running.attempt);
    running.on_result(running.result);
  }
  if (!answers.empty()) run_.world().wake_at({box.number}, answers.begin()->first);
}

const FakedTask* FakeTasks::find(const std::string& agent, const std::string& id) const {
  const auto found = tasks_.find({agent, id});
  return found == tasks_.end() ? nullptr : &found->second;
}

std::optional<base::Time> FakeTasks::last_busy(const std::string& box) const {
  const Process& process = processes_.at(box);
  std::optional<base::Time> last = process.answered;
  for (const auto& [at, running] : process.answers)
    last = std::max(
        last.value_or(base::Time()),
        std::min(run_.world().now(), running.attempt->began + running.attempt->started.timeout));
  return last;
}

}  // namespace ovid::service_sim
