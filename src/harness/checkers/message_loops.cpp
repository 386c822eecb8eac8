#include "harness/checkers/message_loops.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <exception>
#include <map>
#include <string>
#include <utility>

#include "entities/check/determinism.hpp"
#include "entities/check/task_ends.hpp"
#include "harness/faults/wrong_clocks.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::harness {
namespace {

class Forecaster final : private entities::Environment {
 public:
  Forecaster(entities::Application& application, const EntityModel& model, std::uint64_t origin,
             entities::FakeStates fakes, base::Time start)
      : application_(application),
        model_(model),
        start_(start),
        random_(origin),
        states_(model.states()),
        fakes_(std::move(fakes)) {
    for (const auto& [pair, queue] : model.queues())
      for (const EntityPartition::Message& each : queue)
        add_send(each.message.event, each.origin == origin);
    for (const auto& [number, partition] : model.partitions()) {
      for (const auto& [event, timer] : partition.timers)
        add_timer(event, timer.not_before - start);
      for (const auto& [sequence, result] : partition.results)
        others_.emplace(passed_, result.message.event);
      for (const auto& [sequence, task] : partition.tasks)
        if (!task.progress.is_orphan) add_task(task.open.entity, task.open.task, task.open.id);
    }
  }

  MessageForecast run() {
    constexpr std::uint64_t kWeightMax = 25;
    for (std::uint64_t weight = 0; !followed_.empty(); ++forecast_.messages) {
      const Event event = std::move(followed_.front());
      followed_.pop_front();
      const auto state = states_.find(event.entity);
      const std::size_t bytes =
          event.arguments.size() + (state == states_.end() ? 0 : state->second.json.size());
      weight += std::min<std::uint64_t>(1 + bytes / 1024, kWeightMax);
      forecast_.is_endless = weight + followed_.size() > kCausedMessagesMax;
      if (forecast_.is_endless) break;
      handle(event, true);
      passed_ += std::chrono::milliseconds(1);
      handle_another();
    }
    return forecast_;
  }

 private:
  using Event = entities::Event;

  base::Duration now() override { return entity_time_ + passed_; }
  base::Duration unix_time() override {
    return kSimulatedEpoch + start_.time_since_epoch() + passed_;
  }
  std::uint32_t choose(std::uint32_t count) override {
    return static_cast<std::uint32_t>(random_.below(count));
  }

  void add_send(Event event, bool is_followed) {
    if (is_followed)
      followed_.push_back(std::move(event));
    else
      others_.emplace(passed_, std::move(event));
  }

  void add_timer(const Event& event, base::Duration delay) {
    if (event.method == entities::kForgetMethod) return;
    others_.emplace(timers_[event] = passed_ + delay, event);
  }

  entities::TaskResult attempt_with(const entities::Schema::Task& declared,
                                    const entities::TaskAttempt& attempt) try {
    ++forecast_.handler_runs;
    entity_time_ = start_.time_since_epoch();
    if (!declared.uses_fakes) return application_.fake(attempt, *this);
    const entities::AttemptRun done = application_.run_with_fakes(attempt, fakes_, *this);
    for (const entities::OutsideCall& call : done.calls) fakes_[call.fake] = call.state;
    return done.result;
  } catch (const std::exception& error) {
    return {entities::TaskResult::End::Failed, error.what()};
  }

  void add_task(const entities::EntityId& entity, const entities::Task& task,
                const std::string& id) {
    constexpr std::uint32_t kAttemptsMax = 20;
    const entities::Schema::Task* const declared = application_.schema().stored_task(task.name);
    if (!declared) return;
    entities::TaskResult result{entities::TaskResult::End::Failed};
    for (std::uint32_t number = 1; number <= kAttemptsMax && !result.is_final(); ++number)
      result = attempt_with(*declared,
                            {id, entity, task.name, task.arguments, number, declared->timeout});
    if (!result.is_final() && declared->may_give_up())
      result = entities::simulated_giving_up(*declared);
    if (!result.ends_task()) return;
    if (auto event = event_after(entity, task, result)) others_.emplace(passed_, *std::move(event));
  }

  void handle_another() {
    while (!others_.empty() && others_.begin()->first <= passed_) {
      const auto next = others_.extract(others_.begin());
      if (next.mapped().cause == Event::Cause::Timer) {
        const auto timer = timers_.find(next.mapped());
        if (timer == timers_.end() || timer->second != next.key()) continue;
        timers_.erase(timer);
      }
      return handle(next.mapped(), false);
    }
  }

  /// Most loops repeat a few steps that change nothing, so those are remembered.
  entities::Outcome outcome_of(const Event& event) {
    const auto found = states_.find(event.entity);
    const entities::StoredState* const state = found == states_.end() ? nullptr : &found->second;
    if (const auto known = idle_steps_.find(event);
        state && known != idle_steps_.end() && known->second.first == *state)
      return known->second.second;
    const auto partition = model_.partitions().find(entities::partition_of(event.entity.key));
    entity_time_ = partition == model_.partitions().end()
                       ? base::Duration()
                       : std::max(partition->second.time, base::Duration());
    ++forecast_.handler_runs;
    entities::RecordingEnvironment recording(*this);
    entities::Outcome outcome = run_handler(application_, event, state, recording);
    if (state && outcome.state == state->json && !recording.was_asked())
      idle_steps_[event] = {*state, outcome};
    return outcome;
  }

  /// A handler that fails has no effects here. The run itself reports it.
  void handle(const Event& event, bool is_followed) {
    const entities::Outcome outcome = outcome_of(event);
    if (outcome.end != entities::Outcome::End::Returned) return;
    for (const entities::Send& each : outcome.sends)
      add_send(each.event(event.entity), is_followed);
    if (outcome.keeps_state) return;
    if (outcome.deletes) {
      states_.erase(event.entity);
      std::erase_if(timers_, [&](const auto& each) { return each.first.entity == event.entity; });
      return;
    }
    entities::StoredState& state = states_[event.entity];
    state = state_after(std::move(state), outcome, model_.version());
    for (const entities::TimerChange& each : outcome.timers) {
      const Event timer{Event::Cause::Timer, event.entity, each.method, each.arguments};
      timers_.erase(timer);
      if (each.delay) add_timer(timer, *each.delay);
    }
    for (const entities::Task& each : outcome.tasks)
      add_task(event.entity, each, "forecast-" + std::to_string(forecast_.handler_runs));
  }

  entities::Application& application_;
  const EntityModel& model_;
  const base::Time start_;
  sim::SeededRandom random_;
  std::map<entities::EntityId, entities::StoredState> states_;
  entities::FakeStates fakes_;
  base::Duration passed_{};       // since the start
  base::Duration entity_time_{};  // of the running handler, at the start
  std::deque<Event> followed_;
  std::multimap<base::Duration, Event> others_;  // by when they are due
  std::map<Event, base::Duration> timers_;       // Any other timer in `others_` is cancelled.
  std::map<Event, std::pair<entities::StoredState, entities::Outcome>> idle_steps_;
  MessageForecast forecast_;
};

}  // namespace

MessageForecast forecast_messages(entities::Application& application, const EntityModel& model,
                                  std::uint64_t origin, entities::FakeStates fakes,
                                  base::Time now) {
  return Forecaster(application, model, origin, std::move(fakes), now).run();
}

}  // namespace ovid::harness
