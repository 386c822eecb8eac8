#include "entities/shard_step.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/agent/callers.hpp"
#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "entities/task_steps.hpp"
#include "entities/workflow_steps.hpp"

namespace ovid::entities {
namespace {

constexpr int kHandlersPerStepMax = 128;
constexpr std::size_t kStepBytesMax = std::size_t{256} << 10;
constexpr std::size_t kLogLineBytesMax = 16384;
constexpr std::size_t kWaitBytesMax = 400;

std::string error_of(const Outcome& failure) {
  return failure.end == Outcome::End::Refused ? "refused: " + failure.text : failure.text;
}

}  // namespace

class ShardStep::StepEnvironment final : public Environment {
 public:
  StepEnvironment(ShardStep& step, Partition partition) : step_(step), partition_(partition) {}

  base::Duration now() override { return step_.asked_time_.emplace(step_.records.now(partition_)); }
  base::Duration unix_time() override { return step_.records.unix_time(); }
  std::uint32_t choose(std::uint32_t count) override { return step_.effects.choose(count); }
  agent::StepTime peek_time() override {
    agent::StepTime time = step_.access.peek_time();
    const auto header = step_.records.get<PartitionHeader>(prefix_of(Space::Header, partition_));
    if (header) time.elapsed += header->clock_offset;
    return time;
  }
  agent::Level level() override { return step_.access.level(); }

 private:
  ShardStep& step_;
  const Partition partition_;
};

ShardStep::ShardStep(HostState& host_state, HandlerRuns& handler_runs, agent::Effects& step_effects)
    : host(host_state),
      runs(handler_runs),
      effects(step_effects),
      access(dynamic_cast<table::Access&>(step_effects)),
      records(step_effects, access),
      wakes_at(host.wakes_at) {}

std::optional<Outcome> ShardStep::run(const Event& event) {
  const Partition partition = partition_of(event.entity.key);
  base::check(serves(partition), "a handler runs only in the shard that serves its entity");
  base::check(!is_interrupted(), "an interrupted step runs no further handler");
  asked_time_.reset();
  if (event.cause == Event::Cause::Timer) asked_time_ = records.now(partition);
  StepEnvironment environment(*this, partition);
  HandlerResult handled =
      overtakes_timeout(*this, event)
          ? Suspended{"the workflow's timeout is parked, and has to take effect first"}
          : runs.handle(event, state_of(event.entity), environment, access.is_read());
  if (const auto* outcome = std::get_if<Outcome>(&handled))
    if (const char* feature = later_feature(*outcome))
      handled = Suspended{
          fmt::format("{} need level {}, and the shard is at level {}; run `ovid upgrade` once "
                      "every box has this release",
                      feature, kTablesLevel, access.level())};
  auto* const suspended = std::get_if<Suspended>(&handled);
  is_suspended_ = suspended != nullptr;
  if (suspended) handled = Outcome{Outcome::End::Failed, std::move(suspended->why)};
  if (auto* outcome = std::get_if<Outcome>(&handled)) {
    ++handlers_;
    return std::move(*outcome);
  }
  if (handlers_ > 0) effects.count_state("step ended before a late handler");
  interruption_ = std::move(handled);
  return std::nullopt;
}

std::optional<StoredState> ShardStep::state_of(const EntityId& entity) const {
  auto state = records.get<StoredState>(prefix_of(Space::Entity, entity));
  if (state && state->revision != 0) state->tables = tables_of(records.table(), entity);
  return state;
}

const char* ShardStep::later_feature(const Outcome& outcome) const {
  static_assert(kWorkflowLevel == kTablesLevel);
  if (access.level() >= kTablesLevel) return nullptr;
  const auto is_call = [](const Send& send) { return !send.context.empty(); };
  if (outcome.awaited || std::ranges::any_of(outcome.sends, is_call)) return "workflows";
  return outcome.table_changes.empty() ? nullptr : "tables";
}

void ShardStep::run_ahead(Event event) {
  auto state = state_of(event.entity);
  const agent::StepTime time = StepEnvironment(*this, partition_of(event.entity.key)).peek_time();
  effects.count_state("handler started ahead of its step");
  runs.run_ahead({std::move(event), std::move(state), time, access.level()});
}

void ShardStep::discard() {
  access.discard_effects();
  records = Transaction(effects, access);
  wakes_at = host.wakes_at;
}

void ShardStep::commit() {
  records.commit();
  host.wakes_at = wakes_at;
}

bool ShardStep::apply(const Message& message, const Outcome& outcome, Capacity capacity,
                      const std::string& idempotency_key) {
  base::check(outcome.end == Outcome::End::Returned, "only a handler that returns has effects");
  const Event& event = message.event;
  std::optional<Transaction> before;
  if (capacity == Capacity::Applies && host.limits.is_full(records.table())) before = records;
  const std::uint64_t sequence =
      event.cause == Event::Cause::Query ? 0 : write(event.entity, outcome);
  if (before && Limits::used_bytes(records.table()) > Limits::used_bytes(before->table())) {
    records = *std::move(before);
    effects.count_state("full shard refused to grow");
    return false;
  }
  write_log(event, outcome);
  if (access.is_observed())
    observe({Observation::Kind::Handled, message, outcome, idempotency_key, sequence, asked_time_});
  return true;
}

std::uint64_t ShardStep::write(const EntityId& entity, const Outcome& outcome) {
  cancel_tasks(*this, entity, outcome.cancellations);
  const std::size_t count = outcome.sends.size() + outcome.tasks.size();
  const std::uint64_t first =
      count > 0 ? records.take_sequences(partition_of(entity.key), count) : 0;
  std::uint64_t sequence = first;
  for (const Send& send : outcome.sends) write_send(entity, send, sequence++);
  for (const Task& task : outcome.tasks) write_task(entity, task, sequence++);
  if (outcome.deletes) {
    remove_entity(entity);
    effects.reply(agent::kListeners, {base::Bytes::of(notice_of(entity))});
    return first;
  }
  for (const TimerChange& timer : outcome.timers) write_timer(entity, timer);
  if (!outcome.keeps_state) write_state(entity, outcome);
  return first;
}

void ShardStep::write_state(const EntityId& entity, const Outcome& outcome) {
  std::string key = prefix_of(Space::Entity, entity);
  const auto before = records.get<StoredState>(key);
  StoredState state{host.version, outcome.state, before ? before->revision : 0};
  for (const TableChange& change : outcome.table_changes) write_entry(entity, change);
  if (!outcome.table_changes.empty())
    state.revision = records.take_sequences(partition_of(entity.key), 1);
  const bool had_wait = before && before->wait;
  if (!outcome.awaited && had_wait) {
    // New code may have made a plain entity of a workflow.
    const Schema::Type* const type = host.application->schema().stored_type(entity.type);
    if (type && type->is_workflow) state.wait = before->wait;
  }
  if (outcome.awaited && !outcome.awaited->empty())
    state.wait = Wait{base::truncated(*outcome.awaited, kWaitBytesMax), records.unix_time()};
  if (before == state && !outcome.awaited) return;
  records.put(std::move(key), state);
  effects.reply(agent::kListeners, {base::Bytes::of(notice_of(entity))});
  if (state.wait && !had_wait) records.add(prefix_of(Space::OpenWorkflow, entity));
  if ((outcome.awaited || had_wait) && !state.wait) {
    records.erase(prefix_of(Space::OpenWorkflow, entity));
    effects.reply(agent::kListeners, {base::Bytes::of(end_notice_of(entity))});
  }
  // A workflow has no tables, and its library warns of a long journal.
  if (state.json.size() > kLargeStateBytes && !state.wait &&
      host.large_types.insert(entity.type).second)
    effects.write_log(base::Severity::Warning, text_of(host.application->schema().shown(entity)) +
                                                   " " + large_state_warning(state.json.size()));
}

void ShardStep::write_entry(const EntityId& entity, const TableChange& change) {
  std::string key = prefix_of(Space::Entry, entity) + entry_name(change.table, change.key);
  if (change.key.empty())
    records.erase_range(std::move(key));
  else if (change.value)
    records.put(std::move(key), StoredEntry{host.version, *change.value});
  else
    records.erase(std::move(key));
}

void ShardStep::write_send(const EntityId& from, const Send& send, std::uint64_t sequence) {
  const Partition own = partition_of(from.key);
  std::string lane = lane_key(Space::Sent, own, partition_of(send.to.key));
  const std::uint64_t number = records.get<std::uint64_t>(lane).value_or(0) + 1;
  records.put(std::move(lane), number);
  records.put(outbox_key(own, sequence),
              Outgoing{Message{send.event(from), from, sequence, number, host.version}});
}

void ShardStep::write_task(const EntityId& entity, const Task& task, std::uint64_t sequence) {
  const Partition own = partition_of(entity.key);
  std::string id = fmt::format("{:016x}-{}-{}", host.incarnation, own, sequence);
  records.put(outbox_key(own, sequence),
              Outgoing{OpenTask{entity, task, std::move(id), records.unix_time()}});
  records.put(task_key(entity, sequence), TaskProgress{.since = records.now(own)});
}

void ShardStep::write_timer(const EntityId& entity, const TimerChange& timer) {
  const std::string key = timer_key(entity, timer.method, timer.arguments);
  // A timer whose handler has failed has not taken effect, so it is replaced like a pending one.
  records.erase_all(queue_of({.event = timer_in(key)}));
  remove_timer(key);
  if (timer.delay) set_timer(key, *timer.delay);
}

void ShardStep::set_timer(const std::string& key, base::Duration delay) {
  base::check(delay >= base::Duration(), "a timer is not set in the past");
  const base::Duration deadline = asked_time_.emplace(records.now(partition_in(key))) + delay;
  records.put(key, StoredTimer{deadline, records.unix_time() + delay});
  records.add(index_key(Space::TimerIndex, key, deadline));
  wake_within(delay);
}

void ShardStep::remove_timer(const std::string& key) {
  const auto timer = records.get<StoredTimer>(key);
  if (!timer) return;
  records.erase(index_key(Space::TimerIndex, key, timer->deadline));
  records.erase(key);
}

void ShardStep::remove_entity(const EntityId& entity) {
  const auto state = records.get<StoredState>(prefix_of(Space::Entity, entity));
  records.erase_all(prefix_of(Space::Entity, entity));
  if (state && state->wait) records.erase(prefix_of(Space::OpenWorkflow, entity));
  while (const auto timer = records.table().first(prefix_of(Space::Timer, entity)))
    remove_timer(std::string(timer->key));
  records.erase_all(parked_prefix(entity, Event::Cause::Timer));
  records.erase_all(parked_prefix(entity, Event::Cause::Result));
  const table::Table before = records.table();
  before.scan(prefix_of(Space::TaskIndex, entity), {}, [this](table::Table::Entry task) {
    auto progress = cluster::decode_stored<TaskProgress>(task.value);
    if (!std::exchange(progress.is_orphan, true)) records.put(std::string(task.key), progress);
    return true;
  });
  // Empty tables are erased too, since a salvage may lose the step that has emptied them.
  if (state && state->revision != 0) records.erase_range(prefix_of(Space::Entry, entity));
}

bool ShardStep::dispatch(const Message& message, Capacity capacity, const Task* task) {
  base::check(!message.event.has_caller(), "a call is answered, and never parked");
  const auto may_park = [&] {
    return capacity == Capacity::Waived || host.limits.may_park(records.table());
  };
  if (records.first(queue_of(message))) {
    if (!may_park()) return false;
    effects.count_state("send queued behind a parked one");
    park(message, nullptr, task);
    return true;
  }
  const std::optional<Outcome> outcome = run(message.event);
  if (!outcome) return false;
  if (outcome->end == Outcome::End::Returned) return apply(message, *outcome, capacity);
  if (!may_park()) return false;
  report_failure(message, *outcome);
  park(message, &*outcome, task);
  return true;
}

void ShardStep::park(const Message& message, const Outcome* failure, const Task* task) {
  const std::uint64_t sequence = records.take_sequences(partition_of(message.event.entity.key), 1);
  Parked parked{.message = message, .unix_time = records.unix_time()};
  if (failure) record_failure(parked, *failure);
  if (task) parked.task = digest_of_task(task->name, task->arguments);
  records.put(with_sequence(queue_of(message), sequence), parked);
  wake_within(kSleepMax);  // A leader with other code looks at parked events when the timer fires.
}

void ShardStep::record_failure(Parked& parked, const Outcome& failure) {
  parked.code = is_suspended_ ? Parked::kNotRun : host.code;
  parked.error = error_of(failure);
  if (is_suspended_ && !host.reviews_at) host.reviews_at = effects.step_time().elapsed + kSleepMax;
}

bool ShardStep::retry(const std::string& key, Parked parked) {
  const std::optional<Outcome> outcome = run(parked.message.event);
  if (!outcome) return true;
  if (outcome->end == Outcome::End::Returned) {
    effects.count_state("parked event succeeded");
    records.erase(key);
    apply(parked.message, *outcome, Capacity::Waived);
    return true;
  }
  const bool is_news = !is_suspended_ || parked.code != Parked::kNotRun;
  record_failure(parked, *outcome);
  if (is_news) {
    report_failure(parked.message, *outcome);
    records.put(key, parked);
  }
  return false;
}

void ShardStep::wake_within(base::Duration delay) {
  // The timer fires now if its deadline is unknown, so that no earlier deadline is missed. It also
  // does after a postponed step, whose time lies in the past.
  const bool is_known = wakes_at && !runs.is_repetition();
  delay = is_known ? std::clamp(delay, base::Duration(), kSleepMax) : base::Duration();
  const base::Duration at = effects.step_time().elapsed + delay;
  if (wakes_at && *wakes_at <= at) return;
  wakes_at = at;
  effects.timer(kWakeTimer, delay, delay);
}

void ShardStep::review_parked() {
  host.retry_from = prefix_of(Space::Parked);
  wake_within({});
}

bool ShardStep::is_backlogged() const {
  return access.is_backlogged() || host.limits.is_backlogged(records.table());
}

bool ShardStep::is_exhausted() const {
  // After one late handler, the next is probably late too. It then runs only once if it is the
  // first of its step, which keeps its time.
  return is_interrupted() || handlers_ >= kHandlersPerStepMax ||
         records.written_bytes() >= kStepBytesMax ||
         (handlers_ > 0 && (runs.is_repetition() || access.is_overdue()));
}

void ShardStep::report_failure(const Message& message, const Outcome& outcome,
                               const std::string& idempotency_key) {
  const Event& event = message.event;
  write_log(event, outcome);
  if (!event.has_caller() || outcome.end == Outcome::End::Failed)
    effects.write_log(base::Severity::Error,
                      fmt::format("{} {}: {}", shown_handler(host.application->schema(), event),
                                  event.has_caller() ? "failed" : "is parked", error_of(outcome)));
  if (access.is_observed())
    observe({Observation::Kind::Handled, message, outcome, idempotency_key, 0, asked_time_});
}

void ShardStep::write_log(const Event& event, const Outcome& outcome) {
  for (const LogLine& line : outcome.log)
    effects.write_log(line.severity, text_of(host.application->schema().shown(event.entity)) +
                                         ": " + base::truncated(line.text, kLogLineBytesMax));
}

void ShardStep::observe(const Observation& observation) {
  if (access.is_observed() && !access.is_read())
    effects.reply(table::kObservers, {base::Bytes::of(cluster::encode(observation))});
}

}  // namespace ovid::entities
