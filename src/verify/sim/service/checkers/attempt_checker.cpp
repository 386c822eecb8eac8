#include "verify/sim/service/checkers/attempt_checker.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>

#include <fmt/format.h>

#include "agents/entities/transaction.hpp"
#include "replication/cluster/layout/relay.hpp"
#include "replication/cluster/replica/term.hpp"
#include "runtime/operator/applications.hpp"
#include "verify/sim/service/checkers/entity_checker.hpp"
#include "verify/sim/service/faults/fake_tasks.hpp"
#include "verify/sim/service/faults/planned_restarts.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"

namespace ovid::service_sim {
namespace {

constexpr base::Duration kSignalWithin = std::chrono::seconds(1);

/// Returns what the box has committed as the leader of the entity's shard; null if it is not that.
const cluster::Machine* led_shard(SimulatedBox& box, const std::string& agent,
                                  const entities::EntityId& entity) {
  const std::uint16_t slot = entities::slot_of(entities::partition_of(entity.key));
  for (const auto& [group, plan] : box.supervisor().layout().groups) {
    const cluster::Term* term = plan.agent == agent ? box.supervisor().term(group) : nullptr;
    if (term && !plan.fenced &&
        cluster::covers(term->committed().wiring().served_slots,
                        {slot, static_cast<std::uint16_t>(slot + 1)}))
      return &term->committed();
  }
  return nullptr;
}

class AttemptChecker final : public Plugin {
 public:
  explicit AttemptChecker(ServiceRun& run)
      : run_(run), tasks_(*run.find<FakeTasks>()), entities_(*run.find<EntityChecker>()) {
    tasks_.on_attempt = [this](SimulatedBox& box, const std::string& agent, const auto& attempt) {
      if (const std::string why = objection_to(box, agent, attempt); !why.empty())
        fail(agent, attempt, fmt::format("begins on box {}, {}", box.name, why));
      note_settings(box.supervisor().layout(), agent);
    };
    tasks_.on_answer = [this](SimulatedBox& box, const std::string& agent, const auto& attempt) {
      count_drained(box, agent, attempt);
    };
  }

  void restoring(const std::string& agent, std::uint64_t /*token*/) override {
    undrained_at_[agent] = run_.world().now();
  }

  void restored(const std::string& agent, std::uint64_t token,
                const std::vector<cluster::Image>& /*images*/) override {
    restoring(agent, token);
  }

  void tick(SimulatedBox& box) override {
    const base::Time now = run_.world().now();
    if (box.stopping_since) return;
    for (const auto& [at, running] : tasks_.running_on(box.name)) {
      const FakedAttempt& attempt = *running.attempt;
      const auto ended = entities_.model_of(running.agent).end_of(attempt.started.id);
      if (ended && now > std::max(*ended, attempt.began) + kSignalWithin && !attempt.is_signalled &&
          !attempt.may_have_timed_out(now) && is_protected(running.agent, attempt))
        fail(running.agent, attempt.started, "gets no signal, although its task has ended");
    }
  }

 private:
  void fail(const std::string& agent, const entities::TaskAttempt& attempt,
            const std::string& what) {
    run_.fail(fmt::format("{}: attempt {} of the task {}{} of {} {}", agent, attempt.number,
                          attempt.name, attempt.arguments, text_of(attempt.entity), what));
  }

  void note_settings(const cluster::Layout& layout, const std::string& agent) {
    if (layout.level < agent::kDrainLevel || layout.is_restoring(agent) ||
        app::awaits_resumption(layout, agent))
      undrained_at_[agent] = run_.world().now();
    const auto spec = layout.spec.agents.find(agent);
    const base::Duration time = spec == layout.spec.agents.end()
                                    ? base::Duration()
                                    : cluster::drain_time_of(spec->second.attributes);
    base::Duration& least = drain_times_.try_emplace(agent, time).first->second;
    least = std::min(least, time);
  }

  /// Returns whether draining still protects this attempt, wherever its shard is led now.
  bool is_protected(const std::string& agent, const FakedAttempt& attempt) {
    note_settings(run_.groups.layout(), agent);
    return undrained_at_[agent] < attempt.began &&
           run_.world().now() < attempt.began + drain_times_.at(agent) &&
           has_only_planned_changes(run_, attempt.began);
  }

  /// A box that has not heard of a restore may go on with the tasks of the replaced shards.
  std::string objection_to(SimulatedBox& box, const std::string& agent,
                           const entities::TaskAttempt& attempt) {
    if (app::awaits_resumption(box.supervisor().layout(), agent))
      return "while the application is paused";
    const EntityModel& model = entities_.model_of(agent);
    const auto sequence = model.sequence_of(attempt);
    if (!sequence) return "although no committed step has started it";
    const cluster::Machine* const shard = led_shard(box, agent, attempt.entity);
    if (!shard) return "which does not lead its shard";
    // The model has compared these records with its own when their step committed.
    const auto progress = entities::read_record<entities::TaskProgress>(
        shard->table(), task_key(attempt.entity, *sequence));
    if (!progress) return "which has committed that the task was cancelled or has ended";
    if (TaskModel{.progress = *progress}.is_parked(shard->state().version))
      return "which has committed that the task is parked";
    const TaskModel* const task = model.open_task(attempt);
    if (const base::Duration early = earliness(agent, task, *progress); early > base::Duration())
      return fmt::format("{:.3f} ms before the end of the delay that it has asked for",
                         base::in_ms(early));
    return repetition_in(agent, attempt, task);
  }

  base::Duration earliness(const std::string& agent, const TaskModel* task,
                           const entities::TaskProgress& known) const {
    if (!task || !task->delay || task->delay->attempt > known.attempts) return {};
    return task->delay->until - run_.world().now() - deadline_tolerance(run_, agent);
  }

  std::string repetition_in(const std::string& agent, const entities::TaskAttempt& attempt,
                            const TaskModel* task) {
    const FakedTask* const real = tasks_.find(agent, attempt.id);
    if (!real) return {};
    for (const FakedAttempt& earlier : real->attempts) {
      const bool is_over = earlier.result && !earlier.result->is_final();
      const bool was_retried = task && task->retried > earlier.began;
      if (!is_over && !was_retried && !earlier.may_have_timed_out(run_.world().now()) &&
          is_protected(agent, earlier))
        return fmt::format("although attempt {} {}, and all changes were planned",
                           earlier.started.number, earlier.result ? "has returned" : "still runs");
    }
    return {};
  }

  /// Counts the attempts that only draining has saved from being repeated.
  void count_drained(SimulatedBox& box, const std::string& agent, const FakedAttempt& attempt) {
    if (!attempt.result->is_final() || attempt.may_have_timed_out(run_.world().now()) ||
        led_shard(box, agent, attempt.started.entity) || !is_protected(agent, attempt))
      return;
    ++run_.coverage.states[box.is_draining               ? "attempt drained at a shutdown"
                           : run_.groups.layout().change ? "attempt drained during a change"
                                                         : "attempt drained after a handover"];
  }

  ServiceRun& run_;
  FakeTasks& tasks_;
  const EntityChecker& entities_;
  // These two are by agent.
  std::map<std::string, base::Time> undrained_at_;     // the last restore, or time at a lower level
  std::map<std::string, base::Duration> drain_times_;  // the least so far
};

}  // namespace

std::unique_ptr<Plugin> make_attempt_checker(ServiceRun& run) {
  return std::make_unique<AttemptChecker>(run);
}

}  // namespace ovid::service_sim
