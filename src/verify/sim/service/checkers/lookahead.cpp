#include "verify/sim/service/checkers/lookahead.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/check/task_ends.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/relay/partition_calls.hpp"
#include "agents/entities/trace.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"

namespace ovid::service_sim {
namespace {

/// Later attempts of a task keep this number, so that its state repeats.
constexpr std::uint32_t kCountedAttemptsMax = 100;

/// The deadlines in its state count from its start.
class Lookahead final : public entities::Settleable, entities::Environment {
 public:
  Lookahead(const LookaheadStart& start, const LookaheadWatcher& watcher)
      : start_(start), watcher_(watcher), random_(start.seed) {
    std::set<std::pair<entities::EntityId, std::uint64_t>> waiting;  // by sender and sequence
    for (const auto& [pair, queue] : start.model.queues())
      for (const EntityPartition::Message& each : queue)
        if (each.lacks_room) waiting.emplace(pair.first, each.message.sequence);
    std::vector<Item> items;
    for (const auto& each : start.state.items()) {
      if (each->kind == Kind::Call) break;
      Item& item = items.emplace_back(*each);
      item.has_waited = waiting.contains({item.sender, item.sequence});
      // Only the model knows the deadlines after a restore.
      if (item.kind == Kind::Timer) item.due = partition_of(item).timers.at(item.event()).deadline;
      if (item.kind == Kind::Timer || item.kind == Kind::Entity)
        item.due = std::max(item.due, time_at_start(item.entity)) - time_at_start(item.entity);
      if (item.kind == Kind::Task)
        tasks_[{item.entity, item.sequence}] = {partition_of(item).tasks.at(item.sequence).open.id};
    }
    for (const auto& [name, json] : start.fakes)
      items.push_back({Kind::Fake, {name, {}}, {}, json});
    state_ = entities::ApplicationState(std::move(items));
  }

  std::vector<Pending> pending() override {
    moves_ = state_.moves();
    std::erase_if(moves_, [this](const Item* each) { return state_.is_held_back(*each); });
    std::vector<Pending> found;
    found.reserve(moves_.size());
    for (const Item* const each : moves_)
      found.push_back({each->kind == Kind::Timer,
                       each->kind == Kind::Task ? std::max(each->sequence, task_of(*each).retried)
                                                : each->sequence,
                       each->due});
    return found;
  }

  std::optional<Taken> take(std::size_t index) override {
    taken_ = {};
    const Item& item = *moves_[index];
    if (item.kind == Kind::Task) {
      attempt(item);
      return taken_;
    }
    if (item.kind == Kind::Timer) {
      passed_ = std::max(passed_, item.due);
      result.last_timer = item.entity;
      if (watcher_.on_timer) watcher_.on_timer(passed_);
    } else {
      result.last_work = fmt::format("{} -> {}", text_of(schema().shown(item.sender)),
                                     step_text(schema(), item.event()));
    }
    handle({item.event(), item.kind == Kind::Timer ? item.entity : item.sender, item.sequence},
           &item);
    return taken_;
  }

  std::optional<base::Duration> wait(std::chrono::seconds time) override { return passed_ += time; }
  std::size_t backlog() override { return state_.backlog(); }
  std::uint64_t digest() override { return state_.digest(); }
  bool passes_final_checks() override {
    return !watcher_.passes_final_checks || watcher_.passes_final_checks();
  }

  Demand demand() override {
    std::set<std::uint64_t> origins;
    for (const auto& [pair, queue] : start_.model.queues())
      for (const EntityPartition::Message& each : queue) origins.insert(each.origin);
    return {start_.largest_invented,
            origins.size() + start_.state.items(Kind::Task).size() + fired_};
  }

  LookaheadResult result;

 private:
  using Item = entities::ApplicationState::Item;
  using Kind = entities::ApplicationState::Kind;

  struct Task {
    std::string id;
    std::uint64_t retried = 0;  // Other work must get its turn before the next attempt.
  };

  base::Duration now() override { return entity_time_ + passed_; }
  base::Duration unix_time() override {
    return kSimulatedEpoch + start_.now.time_since_epoch() + passed_;
  }
  std::uint32_t choose(std::uint32_t count) override {
    taken_.has_chosen |= count > 1;
    return static_cast<std::uint32_t>(random_.below(count));
  }

  const entities::Schema& schema() const { return start_.application.schema(); }
  const EntityPartition& partition_of(const Item& item) const {
    return start_.model.partitions().at(entities::partition_of(item.entity.key));
  }
  base::Duration time_at_start(const entities::EntityId& entity) const {
    const auto partition = start_.model.partitions().find(entities::partition_of(entity.key));
    return partition == start_.model.partitions().end()
               ? base::Duration()
               : std::max(partition->second.time, base::Duration());
  }
  Task& task_of(const Item& task) {
    const auto [at, is_new] = tasks_.try_emplace({task.entity, task.sequence});
    if (is_new) at->second.id = fmt::format("{:016x}", task.sequence);
    return at->second;
  }

  entities::AttemptRun run_attempt(const entities::Schema::Task& declared,
                                   const entities::TaskAttempt& next,
                                   const entities::FakeStates& fakes) try {
    entity_time_ = start_.now.time_since_epoch();
    return declared.uses_fakes ? start_.application.run_with_fakes(next, fakes, *this)
                               : entities::AttemptRun{start_.application.fake(next, *this)};
  } catch (const std::exception& error) {
    return {.mistake = error.what()};
  }

  void attempt(const Item& open) {
    Item task = open;
    state_.remove(open);
    const entities::Schema::Task* const declared = schema().stored_task(task.name);
    if (!declared) return;
    const entities::TaskAttempt next{task_of(task).id, task.entity,    task.name,
                                     task.json,        task.count + 1, declared->timeout};
    const entities::FakeStates fakes = state_.fake_states();
    const entities::AttemptRun done = run_attempt(*declared, next, fakes);
    if (watcher_.on_attempt) watcher_.on_attempt(next, done, fakes);
    state_.apply(done.calls);
    for (const entities::OutsideCall& call : done.calls) taken_.bytes += call.state.size();
    entities::TaskResult end = done.result;
    if (!done.mistake.empty())
      end = {entities::TaskResult::End::Failed, done.mistake};
    else if (!end.is_final() && declared->may_give_up() &&
             next.number >= std::min(declared->attempts.value_or(entities::kAttemptsMax),
                                     entities::kAttemptsMax))
      end = entities::simulated_giving_up(*declared);
    result.last_work = fmt::format("{} {}", text_of(schema().shown(task.entity)),
                                   entities::invocation_text(declared->name, task.json));
    if (!end.is_final()) {
      result.last_work += fmt::format(", which fails with {},", end.text);
      task_of(task).retried = sequence_++;
      task.count = std::min(task.count + 1, kCountedAttemptsMax - 1);
      return state_.add(std::move(task));
    }
    if (watcher_.on_step)
      watcher_.on_step({entities::Observation::Kind::Ended, {{}, task.entity, task.sequence}}, {});
    if (const auto event =
            end.ends_task()
                ? event_after(task.entity, {task.name, task.json, task.then, task.otherwise}, end)
                : std::nullopt)
      handle({*event, task.entity, task.sequence}, nullptr);
  }

  /// `item` is that of a message or a timer. If its handler fails, the watcher or else the run
  /// itself reports that, so it is dropped here.
  void handle(const entities::Message& message, const Item* item) {
    const entities::Event& event = message.event;
    const auto retained = state_.end_of_retention(event, schema());
    const bool forgets = retained && *retained <= passed_;
    const auto before = forgets ? std::nullopt : state_.state_for(event, item);
    entity_time_ = time_at_start(event.entity);
    fired_ += event.cause == entities::Event::Cause::Timer ? 1 : 0;
    auto outcome = item ? state_.outcome_without_handler(*item, schema()) : std::nullopt;
    if (!outcome)
      outcome = run_handler(start_.application, event, before ? &*before : nullptr, *this);
    if (item && outcome->lacks_room()) return state_.hold(*item);
    const entities::Observation seen{.message = message,
                                     .outcome = *std::move(outcome),
                                     .first_sequence = sequence_,
                                     .now = passed_};
    sequence_ += seen.outcome.sends.size() + seen.outcome.tasks.size() + seen.outcome.timers.size();
    taken_.bytes += event.arguments.size() + seen.outcome.state.size();
    const entities::Schema::Type* const type = schema().stored_type(event.entity.type);
    taken_.is_of_workflow = type != nullptr && type->is_workflow;
    if (watcher_.on_step) watcher_.on_step(seen, before ? before->json : std::string());
    if (item && seen.outcome.end != entities::Outcome::End::Returned) return state_.remove(*item);
    if (forgets && !seen.outcome.keeps_state) state_.forget(event.entity);
    state_.apply(seen, start_.model.version());
  }

  const LookaheadStart& start_;
  const LookaheadWatcher& watcher_;
  sim::SeededRandom random_;
  entities::ApplicationState state_;
  std::vector<const Item*> moves_;
  std::map<std::pair<entities::EntityId, std::uint64_t>, Task> tasks_;  // by their sequence
  Taken taken_;
  base::Duration passed_{};
  base::Duration entity_time_{};  // of the running handler, at the start
  std::size_t fired_ = 0;
  std::uint64_t sequence_ = std::uint64_t{1} << 62;  // No host has come so far.
};

}  // namespace

LookaheadResult look_ahead(const LookaheadStart& start, entities::Timers timers,
                           const LookaheadWatcher& watcher) {
  Lookahead lookahead(start, watcher);
  lookahead.result.settled = entities::settle(lookahead, timers, start.fuel);
  return std::move(lookahead.result);
}

}  // namespace ovid::service_sim
