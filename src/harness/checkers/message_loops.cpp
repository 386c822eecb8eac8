#include "harness/checkers/message_loops.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <exception>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "entities/check/determinism.hpp"
#include "entities/check/task_ends.hpp"
#include "entities/partition_calls.hpp"
#include "entities/trace.hpp"
#include "entities/workflow_record.hpp"
#include "entities/workflow_runs.hpp"
#include "entities/workflow_text.hpp"
#include "harness/faults/wrong_clocks.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::harness {
namespace {

/// These limit the timers and tasks in a row after a run: at first, and if the final checks fail.
constexpr std::uint32_t kShortChainMax = 64;
constexpr std::uint32_t kLongChainMax = 1000;
/// A timer whose chain is this many times shorter than the limit does not count as recurring.
constexpr std::uint32_t kRecurringChainRatio = 16;
/// Chains may also multiply, so only this many links follow the work that the run has left.
constexpr std::size_t kFurtherLinksMax = 10'000;
/// A task with limits gives up after so many attempts, and any other counts as endless after more.
constexpr std::uint32_t kLimitedAttemptsMax = 20;
constexpr std::uint32_t kForecastAttemptsMax = 100;

/// Such a timer would only hide its entity from the final checks.
bool is_cleanup(const entities::Event& event, const entities::Outcome& outcome) {
  return event.cause == entities::Event::Cause::Timer &&
         outcome.end == entities::Outcome::End::Returned && outcome.deletes &&
         outcome.sends.empty() && outcome.tasks.empty() && outcome.cancellations.empty();
}

class Forecaster final : private entities::Environment {
 public:
  /// It has a watcher after a run, and follows the messages of `origin` during one.
  Forecaster(entities::Application& application, const EntityModel& model,
             entities::FakeStates fakes, base::Time start, std::uint64_t origin,
             const AftermathWatcher* watcher)
      : application_(application),
        model_(model),
        start_(start),
        watcher_(watcher),
        random_(origin),
        states_(model.states()),
        fakes_(std::move(fakes)) {
    for (const auto& [pair, queue] : model.queues())
      for (const EntityPartition::Message& each : queue)
        add_send(each.message, !watcher && each.origin == origin);
    for (const auto& [number, partition] : model.partitions()) {
      // A loop must get its timer as early as it may. Checks must never see one that is early.
      for (const auto& [event, timer] : partition.timers)
        add_timer(event, watcher ? timer.deadline - time_at_start(event.entity)
                                 : timer.not_before - start);
      for (const auto& [sequence, result] : partition.results) add_send(result.message, false);
      for (const auto& [sequence, task] : partition.tasks) {
        entities::Task started = task.open.task;
        if (task.progress.is_orphan) started.then = started.otherwise = std::nullopt;
        add_task(task.open.entity, std::move(started), sequence, task.open.id);
      }
    }
  }

  MessageForecast follow_messages() {
    for (std::uint64_t weight = 0; !followed_.empty(); ++forecast_.messages) {
      const Message message = std::move(followed_.front());
      followed_.pop_front();
      weight += weight_of(message.event);
      forecast_.is_endless = weight + followed_.size() > kCausedMessagesMax;
      if (forecast_.is_endless) break;
      handle(message, true);
      passed_ += std::chrono::milliseconds(1);
      while (!others_.empty() && others_.begin()->first <= passed_)
        if (take(others_.extract(others_.begin()).mapped())) break;
    }
    return forecast_;
  }

  Aftermath fire_timers() {
    links_left_ = others_.size() + kFurtherLinksMax;
    bool is_cut_short = take_all(kShortChainMax);
    if (is_cut_short || (!others_.empty() && !watcher_->is_content()))
      is_cut_short = take_all(kLongChainMax);
    return {others_.empty() ? std::nullopt : std::optional(others_.begin()->second.message.from),
            is_cut_short, forecast_.handler_runs};
  }

 private:
  using Event = entities::Event;
  using Message = entities::Message;

  /// A message, a result or a timer; or else the next attempt of the task with this sequence.
  struct Work {
    Message message{};
    std::uint32_t attempt = 0;
    std::uint32_t links = 0;  // the timers and tasks in its chain of causes, and itself
  };
  struct Task {
    entities::Task started;
    std::string id;
  };

  base::Duration now() override { return entity_time_ + passed_; }
  base::Duration unix_time() override {
    return kSimulatedEpoch + start_.time_since_epoch() + passed_;
  }
  std::uint32_t choose(std::uint32_t count) override {
    return static_cast<std::uint32_t>(random_.below(count));
  }

  base::Duration time_at_start(const entities::EntityId& entity) const {
    const auto partition = model_.partitions().find(entities::partition_of(entity.key));
    return partition == model_.partitions().end()
               ? base::Duration()
               : std::max(partition->second.time, base::Duration());
  }

  std::uint64_t weight_of(const Event& event) const {
    constexpr std::uint64_t kWeightMax = 25;
    const auto state = states_.find(event.entity);
    const std::size_t bytes =
        event.arguments.size() + (state == states_.end() ? 0 : state->second.json.size());
    return std::min<std::uint64_t>(1 + bytes / 1024, kWeightMax);
  }

  void add_send(Message message, bool is_followed) {
    if (is_followed)
      followed_.push_back(std::move(message));
    else
      others_.emplace(passed_, Work{std::move(message), 0, chain_});
  }

  void add_timer(const Event& event, base::Duration delay) {
    if (event.method == entities::kForgetMethod) return;
    others_.emplace(timers_[event] = passed_ + delay, Work{{event, event.entity}, 0, chain_ + 1});
  }

  void add_task(const entities::EntityId& entity, entities::Task task, std::uint64_t sequence,
                std::string id) {
    tasks_[entity].emplace(sequence, Task{std::move(task), std::move(id)});
    others_.emplace(passed_, Work{{{}, entity, sequence}, 1, chain_ + 1});
  }

  /// Takes work until only those timers and tasks are left that end a longer chain, and the timers
  /// that must not overtake them. Returns whether one of those timers has a short chain.
  bool take_all(std::uint32_t chain_max) {
    std::multimap<base::Duration, Work> postponed;
    for (std::uint64_t weight = 0; !others_.empty();) {
      auto next = others_.extract(others_.begin());
      const Work& work = next.mapped();
      const Event& event = work.message.event;
      const bool is_timer = event.cause == Event::Cause::Timer;
      if (is_timer && !is_set(event, next.key())) continue;
      if (is_timer || work.attempt == 1) {
        if (work.links > chain_max || links_left_ == 0 || (is_timer && !postponed.empty())) {
          postponed.insert(std::move(next));
          continue;
        }
        --links_left_;
        weight = 0;
      }
      if (is_timer) watcher_->on_timer(std::max(passed_, next.key()));
      if (work.attempt == 0 && (weight += weight_of(event)) > kCausedMessagesMax)
        throw EntityModel::Violation(endless_messages_text(application_.schema(), event));
      // A loop of messages may be waiting for a timer, so each step takes some time.
      passed_ = std::max(passed_, next.key()) + std::chrono::milliseconds(1);
      take(work);
    }
    others_ = std::move(postponed);
    return std::ranges::any_of(others_, [&](const auto& each) {
      return each.second.attempt == 0 && each.second.links <= chain_max / kRecurringChainRatio &&
             is_set(each.second.message.event, each.first);
    });
  }

  bool is_set(const Event& timer, base::Duration due) const {
    const auto found = timers_.find(timer);
    return found != timers_.end() && found->second <= due;
  }

  /// Returns false if the work was cancelled.
  bool take(const Work& work) {
    chain_ = work.links;
    if (work.attempt > 0) return attempt(work);
    if (work.message.event.cause == Event::Cause::Timer) {
      if (!is_set(work.message.event, passed_)) return false;
      timers_.erase(work.message.event);
    }
    handle(work.message, false);
    return true;
  }

  entities::AttemptRun run_attempt(const entities::Schema::Task& declared,
                                   const entities::TaskAttempt& next) try {
    ++forecast_.handler_runs;
    entity_time_ = start_.time_since_epoch();
    return declared.uses_fakes ? application_.run_with_fakes(next, fakes_, *this)
                               : entities::AttemptRun{application_.fake(next, *this)};
  } catch (const std::exception& error) {
    return {.mistake = error.what()};
  }

  bool attempt(Work work) {
    const entities::EntityId entity = work.message.from;
    const auto found = tasks_[entity].find(work.message.sequence);
    if (found == tasks_[entity].end()) return false;
    const auto [task, id] = found->second;
    const entities::Schema::Task* const declared = application_.schema().stored_task(task.name);
    if (!declared) return false;
    const entities::TaskAttempt next{id,           entity,           task.name, task.arguments,
                                     work.attempt, declared->timeout};
    const entities::AttemptRun done = run_attempt(*declared, next);
    if (watcher_) watcher_->on_attempt(next, done, fakes_);
    for (const entities::OutsideCall& call : done.calls) fakes_[call.fake] = call.state;
    entities::TaskResult result = done.result;
    if (!done.mistake.empty()) result = {entities::TaskResult::End::Failed, done.mistake};
    if (!result.is_final() && declared->may_give_up() && done.mistake.empty() &&
        work.attempt >=
            std::min(declared->attempts.value_or(kLimitedAttemptsMax), kLimitedAttemptsMax))
      result = entities::simulated_giving_up(*declared);
    if (!result.is_final()) {
      // A loop of messages must get its result as early as it may. A fake may need time to pass.
      const base::Duration delay =
          watcher_ ? entities::backoff(work.attempt, std::chrono::milliseconds(100),
                                       std::chrono::seconds(30))
                   : base::Duration();
      if (work.attempt++ < kForecastAttemptsMax)
        others_.emplace(passed_ + result.retry_after.value_or(delay), std::move(work));
      else if (watcher_)
        throw EntityModel::Violation(fmt::format(
            "a task never ends: {} of {} has failed {} times in a row: {}",
            entities::invocation_text(declared->name, task.arguments),
            text_of(application_.schema().shown(entity)), kForecastAttemptsMax, result.text));
      return true;
    }
    tasks_[entity].erase(found);
    if (watcher_) watcher_->on_step({entities::Observation::Kind::Ended, work.message}, {});
    if (const auto event = result.ends_task() ? event_after(entity, task, result) : std::nullopt)
      handle({*event, entity, work.message.sequence}, false);
    return true;
  }

  /// Most loops repeat a few steps that change nothing, so those are remembered.
  entities::Outcome outcome_of(const Event& event, const entities::StoredState* state) {
    if (const auto known = idle_steps_.find(event);
        state && known != idle_steps_.end() && known->second.first == *state)
      return known->second.second;
    ++forecast_.handler_runs;
    entities::RecordingEnvironment recording(*this);
    entities::Outcome outcome = run_handler(application_, event, state, recording);
    if (state && outcome.state == state->json && !recording.was_asked())
      idle_steps_[event] = {*state, outcome};
    return outcome;
  }

  /// A handler that fails has no effects here. The watcher, or else the run itself, reports it.
  void handle(const Message& message, bool is_followed) {
    const entities::EntityId& entity = message.event.entity;
    const auto found = states_.find(entity);
    const entities::StoredState* const before = found == states_.end() ? nullptr : &found->second;
    entity_time_ = time_at_start(entity);
    std::vector<Message>& waiting = waiting_[entity];
    const bool follows =
        !waiting.empty() && entities::is_signal(application_.schema(), message.event) &&
        !entities::OpenWait(before ? before->json : "").may_end_with(message.event);
    const bool is_stale =
        entities::is_hidden(message.event.method) &&
        is_for_another_run(message, before ? std::optional(*before) : std::nullopt);
    const entities::Outcome outcome = is_stale ? entities::Outcome{.keeps_state = true}
                                      : follows
                                          ? full_queue_outcome(message.event, application_.schema())
                                          : outcome_of(message.event, before);
    if (outcome.lacks_room()) return waiting.push_back(message);
    if (watcher_ && is_cleanup(message.event, outcome)) return;
    if (watcher_)
      watcher_->on_step(
          {.message = message, .outcome = outcome, .first_sequence = sequence_, .now = now()},
          before ? std::string_view(before->json) : std::string_view());
    if (outcome.end != entities::Outcome::End::Returned) return;
    std::optional<entities::Wait> wait = before ? before->wait : std::nullopt;
    const entities::RunNames names(message, outcome, wait, [this] { return ++runs_; });
    for (std::size_t i = 0; i < outcome.sends.size(); ++i)
      add_send({outcome.sends[i].event(entity), entity, sequence_++, 0, 0, names.of_send(i)},
               is_followed);
    for (const entities::TaskCancellation& cancelled : outcome.cancellations)
      std::erase_if(tasks_[entity], [&](const auto& each) {
        const entities::Task& task = each.second.started;
        return cancelled.covers(task.name, task.arguments, task.then);
      });
    for (const entities::Task& each : outcome.tasks) {
      add_task(entity, each, sequence_, fmt::format("{:016x}", sequence_));
      ++sequence_;
    }
    if (outcome.keeps_state) return;
    // The signals that have waited keep their place before all later ones.
    for (Message& each : std::exchange(waiting, {}))
      others_.emplace(base::Duration::min(), Work{std::move(each), 0, chain_});
    if (outcome.deletes) return remove(entity);
    entities::StoredState& state = states_[entity];
    state = state_after(std::move(state), outcome, model_.version());
    if (outcome.awaited)
      wait = outcome.awaited->empty() ? std::nullopt : std::optional(entities::Wait{});
    if (wait) names.store_in(state.wait.emplace());
    for (const entities::TimerChange& each : outcome.timers) {
      const Event timer{Event::Cause::Timer, entity, each.method, each.arguments};
      timers_.erase(timer);
      if (each.delay) add_timer(timer, *each.delay);
    }
  }

  void remove(const entities::EntityId& entity) {
    states_.erase(entity);
    std::erase_if(timers_, [&](const auto& each) { return each.first.entity == entity; });
    for (auto& [sequence, task] : tasks_[entity])
      task.started.then = task.started.otherwise = std::nullopt;
  }

  entities::Application& application_;
  const EntityModel& model_;
  const base::Time start_;
  const AftermathWatcher* const watcher_;
  sim::SeededRandom random_;
  std::map<entities::EntityId, entities::StoredState> states_;
  entities::FakeStates fakes_;
  base::Duration passed_{};       // since the start
  base::Duration entity_time_{};  // of the running handler, at the start
  std::uint32_t chain_ = 0;       // Work::links of the running step
  std::size_t links_left_ = 0;
  std::uint64_t runs_ = 0;
  std::uint64_t sequence_ = std::uint64_t{1} << 62;  // No host has come so far.
  std::deque<Message> followed_;
  std::multimap<base::Duration, Work> others_;  // by when they are due
  // Any other timer or task in `others_` is cancelled.
  std::map<Event, base::Duration> timers_;
  std::map<entities::EntityId, std::vector<Message>> waiting_;  // for room in a queue of signals
  std::map<entities::EntityId, std::map<std::uint64_t, Task>> tasks_;
  std::map<Event, std::pair<entities::StoredState, entities::Outcome>> idle_steps_;
  MessageForecast forecast_;
};

}  // namespace

std::string endless_messages_text(const entities::Schema& schema, const entities::Event& send) {
  return fmt::format("the messages never end: {}{} keeps causing further ones",
                     entities::is_hidden(send.method) ? "" : "the send ", step_text(schema, send));
}

MessageForecast forecast_messages(entities::Application& application, const EntityModel& model,
                                  std::uint64_t origin, entities::FakeStates fakes,
                                  base::Time now) {
  return Forecaster(application, model, std::move(fakes), now, origin, nullptr).follow_messages();
}

Aftermath fire_remaining_timers(entities::Application& application, const EntityModel& model,
                                entities::FakeStates fakes, base::Time now, std::uint64_t seed,
                                const AftermathWatcher& watcher) {
  return Forecaster(application, model, std::move(fakes), now, seed, &watcher).fire_timers();
}

}  // namespace ovid::harness
