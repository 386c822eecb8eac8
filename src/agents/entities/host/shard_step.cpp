#include "agents/entities/host/shard_step.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/host/task_steps.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/history_steps.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "agents/entities/workflows/waiting_signals.hpp"
#include "agents/entities/workflows/workflow_runs.hpp"
#include "agents/entities/workflows/workflow_steps.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/agent/callers.hpp"
#include "core/base/check.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

constexpr int kHandlersPerStepMax = 128;
constexpr std::size_t kStepBytesMax = std::size_t{256} << 10;
constexpr std::size_t kLogLineBytesMax = 16384;
constexpr std::size_t kWaitBytesMax = 400;
constexpr base::Duration kCapacityWarningInterval = std::chrono::minutes(10);
/// A finished workflow stays this long, so that the clients that wait for it get its result.
constexpr base::Duration kResultLifetimeMin = std::chrono::seconds(2);
/// Postponed timers are this far apart, so that any number of them leaves time for other work.
constexpr base::Duration kTimerRetrySpacing = std::chrono::milliseconds(2);

std::string error_of(const Outcome& failure) {
  return failure.end == Outcome::End::Refused ? std::string(Parked::kRefusalPrefix) + failure.text
                                              : failure.text;
}

/// A workflow stays in the trace of its start, whoever signals it.
const TraceParent& trace_of_step(const Message& message, const std::optional<StoredState>& state) {
  return state && state->wait && !state->wait->trace.empty() ? state->wait->trace : message.trace;
}

/// An entity that polls, through any cycle of timers, tasks and sends, must leave its first trace.
bool inherits_trace(const TimerChange& timer, const Event& cause) {
  return timer.method == kTimeoutMethod ||
         (timer.method != kForgetMethod && cause.cause == Event::Cause::Call);
}

}  // namespace

class ShardStep::StepEnvironment final : public Environment {
 public:
  StepEnvironment(ShardStep& step, Partition partition) : step_(step), partition_(partition) {}

  base::Duration now() override {
    step_.has_read_time_ = true;
    return step_.ask_time(partition_);
  }
  base::Duration unix_time() override {
    step_.has_read_time_ = true;
    return step_.records.ask_time().unix_time;
  }
  std::uint32_t choose(std::uint32_t count) override {
    step_.has_read_time_ = true;
    step_.records.ask_time();  // The group derives its choices from the time.
    return step_.effects.choose(count);
  }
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
      rules(rules_of(access.level())),
      records(step_effects, access),
      wakes_at(host.wakes_at),
      stamps_at(host.stamps_at),
      search(host.search) {}

std::optional<Outcome> ShardStep::run(const Message& message, std::uint64_t arrival) {
  const Event& event = message.event;
  const Partition partition = partition_of(event.entity.key);
  base::check(serves(partition), "a handler runs only in the shard that serves its entity");
  if (awaits_round()) return std::nullopt;
  base::check(!is_interrupted(), "an interrupted step runs no further handler");
  asked_time_.reset();
  if (event.cause == Event::Cause::Timer) ask_time(partition);
  if (auto obstacle = order_obstacle(*this, message, arrival)) return obstacle;
  HandlerResult handled = handle(message, arrival);
  if (auto* const suspended = std::get_if<Suspended>(&handled))
    handled = obstructed(Outcome::Obstacle::Suspension, std::move(suspended->why));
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

OpenWait ShardStep::wait_of(const EntityId& workflow) const {
  return OpenWait(
      records.get<StoredState>(prefix_of(Space::Entity, workflow)).value_or(StoredState{}).json);
}

HandlerResult ShardStep::handle(const Message& message, std::uint64_t arrival) {
  const Event& event = message.event;
  if (follows_waiting_signal(*this, event, arrival))
    return full_queue_outcome(event, host.application->schema());
  auto state = state_of(event.entity);
  if (is_for_another_run(message, state)) {
    effects.count_state("message for another run ignored");
    return Outcome{.keeps_state = true};
  }
  if (asks_for_open_result(host.application->schema(), event, state))
    return Outcome{Outcome::End::NotYet};
  if (state && state->wait && event.cause != Event::Cause::Query && rules.reports_pending_events)
    state->pending = pending_members(*this, message, arrival);
  StepEnvironment environment(*this, partition_of(event.entity.key));
  HandlerResult handled = runs.handle(event, std::move(state), environment, access.is_read());
  if (const auto* outcome = std::get_if<Outcome>(&handled))
    if (std::string why = level_objection(*outcome); !why.empty()) return Suspended{std::move(why)};
  return handled;
}

std::string ShardStep::level_objection(const Outcome& outcome) const {
  const auto needs = [this](const char* feature, agent::Level level) {
    return fmt::format(
        "{} need level {}, and the shard is at level {}; run `ovid upgrade` once every box has "
        "this release",
        feature, level, access.level());
  };
  if (!rules.has_state_reserve && !outcome.deletes && outcome.state.size() > kJsonBytesMax)
    return needs("workflows with a state of over 1 MiB", agent::kRunsLevel);
  const auto is_call = [](const Send& send) { return !send.context.empty(); };
  if (!rules.has_workflows && (outcome.awaited || std::ranges::any_of(outcome.sends, is_call)))
    return needs("workflows", agent::kWorkflowLevel);
  return rules.has_tables || outcome.table_changes.empty() ? ""
                                                           : needs("tables", agent::kTablesLevel);
}

void ShardStep::run_ahead(Event event) {
  auto state = state_of(event.entity);
  if (asks_for_open_result(host.application->schema(), event, state)) return;
  const agent::StepTime time = StepEnvironment(*this, partition_of(event.entity.key)).peek_time();
  effects.count_state("handler started ahead of its step");
  runs.run_ahead({std::move(event), std::move(state), time, access.level()});
}

void ShardStep::discard() {
  access.discard_effects();
  records = Transaction(effects, access);
  wakes_at = host.wakes_at;
  stamps_at = host.stamps_at;
  search = host.search;
  failures_.clear();
  if (auto saved = std::exchange(saved_log_limits_, std::nullopt)) {
    host.warns_of_capacity_at = saved->warns_of_capacity_at;
    host.large_types = std::move(saved->large_types);
    host.tracebacks = std::move(saved->tracebacks);
  }
}

void ShardStep::save_log_limits() {
  if (!saved_log_limits_ && access.can_await_round())
    saved_log_limits_ = {host.warns_of_capacity_at, host.large_types, host.tracebacks};
}

void ShardStep::commit() {
  records.commit();
  host.wakes_at = wakes_at;
  host.stamps_at = stamps_at;
  host.search = search;
  for (const FailureReport& failure : failures_) runs.report(failure);
}

ShardUsage ShardStep::usage() const {
  ShardUsage usage = ShardUsage::of(records.table(), host.limits);
  usage.hears_of_backlog = access.is_backlogged();
  return usage;
}

std::optional<Limit> ShardStep::admit(Demand demand, const std::function<void()>& change,
                                      std::size_t freed_bytes) {
  base::check(!tentative_, "a change is admitted as a whole");
  const ShardUsage before = usage();
  const auto limit_if = [&](bool grows, bool adds_waiting_signal) {
    demand.grows = grows;
    demand.adds_waiting_signal = adds_waiting_signal;
    return refusing_limit(host.limits, before, demand);
  };
  if (!limit_if(true, true)) {
    change();
    return std::nullopt;
  }
  Transaction unchanged = records;
  tentative_.emplace();
  change();
  const auto tentative = std::exchange(tentative_, std::nullopt).value();
  if (awaits_round()) return std::nullopt;
  const ShardUsage after = usage();
  const auto limit = limit_if(after.data > before.data + freed_bytes,
                              after.waiting_signals > before.waiting_signals);
  if (limit) {
    records = std::move(unchanged);
    note_refusal(*limit);
    // A payment often reaches its workflow through a child or an entity.
    for (const Message& send : tentative.sends)
      if (serves(partition_of(send.event.entity.key)) && !is_cancellation(send.event.method))
        expect_event(*this, send);
  } else {
    for (const auto& effect : tentative.effects) effect();
  }
  return limit;
}

void ShardStep::note_refusal(Limit limit) {
  if (limit == Limit::Replies) return;
  if (limit == Limit::Backlog) return effects.count_state("call refused by the backlog");
  effects.count_state("full shard refused to grow");
  if (limit == Limit::Margin) {
    effects.count_state("accepted work waits at the end of the margin");
    host.obstructed_at = records.ask_time().elapsed;
  }
  const base::Duration now = access.peek_time().elapsed;
  if (now < host.warns_of_capacity_at) return;
  save_log_limits();
  host.warns_of_capacity_at = now + kCapacityWarningInterval;
  log(base::Severity::Warning,
      "the shard has reached its capacity, and refuses new work; `ovid status` says what fills it");
}

Outcome ShardStep::no_room() {
  return obstructed(Outcome::Obstacle::Capacity, "the shard has no room for it");
}

template <typename Effect>
void ShardStep::emit(Effect effect) {
  if (tentative_)
    tentative_->effects.emplace_back(std::move(effect));
  else
    effect();
}

void ShardStep::notify(const std::string& notice) {
  emit([this, bytes = base::Bytes::of(notice)] { effects.reply(agent::kListeners, {bytes}); });
}

void ShardStep::log(base::Severity severity, std::string text, base::LogFields fields) {
  emit([this, severity, line = std::move(text), about = std::move(fields)] {
    if (rules.has_tracing && !about.empty())
      access.note_with_fields(severity, line, about);
    else
      effects.write_log(severity, line);
  });
}

void ShardStep::apply(const Message& message, const Outcome& outcome,
                      const std::string& idempotency_key) {
  base::check(outcome.end == Outcome::End::Returned, "only a handler that returns has effects");
  const Event& event = message.event;
  const auto fields = outcome.log.empty() ? base::LogFields() : fields_of(message, outcome);
  write_log(outcome, fields);
  const std::uint64_t sequence = event.cause == Event::Cause::Query ? 0 : write(message, outcome);
  if (access.is_observed())
    observe({Observation::Kind::Handled, message, outcome, idempotency_key, sequence,
             asked_time_of(event)});
}

std::uint64_t ShardStep::write(const Message& message, const Outcome& outcome) {
  const EntityId& entity = message.event.entity;
  const auto before = records.get<StoredState>(prefix_of(Space::Entity, entity));
  const RunNames names(message, outcome, before ? before->wait : std::nullopt,
                       [&] { return new_run_name(*this, entity); });
  const TraceParent& trace = trace_of_step(message, before);
  cancel_tasks(*this, entity, outcome.cancellations);
  const std::size_t count = outcome.sends.size() + outcome.tasks.size();
  const std::uint64_t first =
      count > 0 ? records.take_sequences(partition_of(entity.key), count) : 0;
  std::uint64_t sequence = first;
  for (std::size_t i = 0; i < outcome.sends.size(); ++i)
    write_send(entity, outcome.sends[i], sequence++, names.of_send(i),
               answers_call(message, outcome, i) ? message.trace : trace);
  for (const Task& task : outcome.tasks) write_task(entity, task, sequence++, trace);
  if (outcome.deletes) {
    remove_entity(entity);
    notify(notice_of(entity));
  } else {
    for (const TimerChange& timer : outcome.timers)
      write_timer(entity, timer, inherits_trace(timer, message.event) ? trace : TraceParent());
    if (!outcome.keeps_state) write_state(message.event, before, outcome, names, trace);
  }
  if (!outcome.keeps_state) schedule_admission(*this, entity);
  return first;
}

void ShardStep::write_state(const Event& event, const std::optional<StoredState>& before,
                            const Outcome& outcome, const RunNames& names,
                            const TraceParent& trace) {
  const EntityId& entity = event.entity;
  StoredState state{host.version, outcome.state, before ? before->revision : 0};
  for (const TableChange& change : outcome.table_changes) write_entry(entity, change);
  if (!outcome.table_changes.empty())
    state.revision = records.take_sequences(partition_of(entity.key), 1);
  const bool had_wait = before && before->wait;
  if (!outcome.awaited && before && (had_wait || !before->end.empty())) {
    // New code may have made a plain entity of a workflow.
    const Schema::Type* const type = host.application->schema().stored_type(entity.type);
    if (type && type->is_workflow) {
      state.wait = before->wait;
      state.end = before->end;
    } else {
      erase_history(records, entity, *before);
    }
  }
  if (outcome.awaited && !outcome.awaited->empty())
    state.wait = Wait{base::truncated(*outcome.awaited, kWaitBytesMax), records.unix_time()};
  if (state.wait) {
    names.store_in(*state.wait);
    state.wait->trace = had_wait ? before->wait->trace : trace;
    record_progress(*this, event, before, outcome);
  } else if (outcome.awaited) {
    state.end = record_last_step(*this, event, before, outcome, trace);
  }
  if (before == state && !outcome.awaited) return;
  records.put(prefix_of(Space::Entity, entity), state);
  notify(notice_of(entity));
  if (state.wait && !had_wait) records.add(prefix_of(Space::OpenWorkflow, entity));
  if ((outcome.awaited || had_wait) && !state.wait) {
    records.erase(prefix_of(Space::OpenWorkflow, entity));
    remove_timers(expected_prefix(entity));
    notify(end_notice_of(entity));
  }
  // A workflow has no tables, and its library warns of a long journal.
  if (state.json.size() > kLargeStateBytes && !state.wait &&
      !host.large_types.contains(entity.type)) {
    save_log_limits();
    host.large_types.insert(entity.type);
    log(base::Severity::Warning,
        path_of(host.application->schema().shown(entity)) + " " +
            large_state_warning(state.json.size()),
        log_fields(host.application->schema(), entity, trace));
  }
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

void ShardStep::write_send(const EntityId& from, const Send& send, std::uint64_t sequence,
                           std::uint64_t run, const TraceParent& trace) {
  const Partition own = partition_of(from.key);
  if (tentative_) tentative_->sends.push_back({send.event(from), from});
  std::string lane = lane_key(Space::Sent, own, partition_of(send.to.key));
  const std::uint64_t number = records.get<std::uint64_t>(lane).value_or(0) + 1;
  records.put(std::move(lane), number);
  records.put(outbox_key(own, sequence), Outgoing{Message{send.event(from), from, sequence, number,
                                                          host.version, run, trace}});
}

void ShardStep::write_task(const EntityId& entity, const Task& task, std::uint64_t sequence,
                           const TraceParent& trace) {
  const Partition own = partition_of(entity.key);
  std::string id = fmt::format("{:016x}-{}-{}", host.incarnation, own, sequence);
  records.put(outbox_key(own, sequence),
              Outgoing{OpenTask{entity, task, std::move(id), records.unix_time(), trace}});
  records.put(task_key(entity, sequence),
              TaskProgress{.since = start_task_deadline(*this, entity, task, sequence)});
}

void ShardStep::write_timer(const EntityId& entity, const TimerChange& timer,
                            const TraceParent& trace) {
  const std::string key = timer_key(entity, timer.method, timer.arguments);
  // A timer whose handler has failed has not taken effect, so it is replaced like a pending one.
  records.erase_all(queue_of({.event = timer_in(key)}));
  remove_timer(key);
  if (!timer.delay) return;
  // The next start may come at once after a short retention, and end_grace_period() needs its end.
  if (rules.has_provisional_deadlines && timer.method == kForgetMethod &&
      *timer.delay >= kResultLifetimeMin) {
    asked_partition_ = partition_of(entity.key);
    asked_time_ = start_retention(*this, entity, *timer.delay);
    return;
  }
  const bool has_grace = timer.method == kForgetMethod;
  set_timer(key, *timer.delay + (has_grace ? grace_period_of(entity) : base::Duration()), trace);
}

base::Duration ShardStep::grace_period_of(const EntityId& entity) const {
  const Schema::Type* const type = host.application->schema().stored_type(entity.type);
  if (!rules.extends_short_retentions || !type || !type->retention) return {};
  return std::max(kResultLifetimeMin - *type->retention, base::Duration());
}

void ShardStep::end_grace_period(const Event& event) {
  const base::Duration grace = grace_period_of(event.entity);
  if (grace == base::Duration() || is_hidden(event.method) || is_cancellation(event.method)) return;
  const std::string key = timer_key(event.entity, kForgetMethod, "[]");
  const auto timer = records.get<StoredTimer>(key);
  if (!timer || !wait_of(event.entity).has_ended()) return;
  if (provisional_deadlines(*this, event.entity).retention) return;
  const Event forget = timer_in(key);
  const base::Duration now = ask_time(partition_in(key));
  if (now < timer->deadline - grace || forgets_too_early(*this, forget)) return;
  // The host deletes the workflow without its handler. The event's own handler would otherwise be
  // the step's second, and a client's call fails if that one is late.
  apply({.event = forget, .from = event.entity}, {.deletes = true});
}

base::Duration ShardStep::ask_time(Partition partition) {
  asked_partition_ = partition;
  return asked_time_.emplace(records.now(partition));
}

std::optional<base::Duration> ShardStep::asked_time_of(const Event& event) const {
  return asked_partition_ == partition_of(event.entity.key) ? asked_time_ : std::nullopt;
}

void ShardStep::set_timer(const std::string& key, base::Duration delay, const TraceParent& trace) {
  base::check(delay >= base::Duration(), "a timer is not set in the past");
  const base::Duration deadline = ask_time(partition_in(key)) + delay;
  put_timer(key, {deadline, records.unix_time() + delay, trace});
  wake_within(delay);
}

void ShardStep::put_timer(const std::string& key, const StoredTimer& timer) {
  records.put(key, timer);
  records.add(index_key(Space::TimerIndex, key, timer.deadline));
}

void ShardStep::remove_timer(const std::string& key) {
  const auto timer = records.get<StoredTimer>(key);
  if (!timer) return;
  records.erase(index_key(Space::TimerIndex, key, timer->deadline));
  records.erase(key);
}

void ShardStep::remove_timers(const std::string& prefix) {
  while (const auto timer = records.first(prefix)) remove_timer(std::string(timer->key));
}

void ShardStep::postpone_timer(const std::string& key) {
  const base::Duration now = records.ask_time().elapsed;
  base::Duration& retry = host.last_timer_retry;
  retry = std::max(retry + kTimerRetrySpacing, now + kTimerRetryDelay);
  const StoredTimer timer = records.get<StoredTimer>(key).value_or(StoredTimer{});
  remove_timer(key);
  set_timer(key, retry - now, timer.trace);
}

void ShardStep::remove_entity(const EntityId& entity) {
  const auto state = records.get<StoredState>(prefix_of(Space::Entity, entity));
  records.erase_all(prefix_of(Space::Entity, entity));
  if (state && state->wait) records.erase(prefix_of(Space::OpenWorkflow, entity));
  if (state) erase_history(records, entity, *state);
  remove_timers(prefix_of(Space::Timer, entity));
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

void ShardStep::dispatch(const Message& message, const Task* task) {
  base::check(!message.event.has_caller(), "a call is answered, and never parked");
  if (records.first(queue_of(message))) {
    effects.count_state("send queued behind a parked one");
    return park(message, nullptr, task);
  }
  const std::optional<Outcome> outcome = run(message);
  if (!outcome) return;
  if (outcome->end == Outcome::End::Returned) return apply(message, *outcome);
  if (waits_for_room(*outcome)) return keep_waiting(message, take_arrival(*this, message));
  report_failure(message, *outcome);
  park(message, &*outcome, task);
}

bool ShardStep::dispatch_timer(const std::string& key) {
  const StoredTimer timer = records.get<StoredTimer>(key).value();
  const Event event = timer_in(key);
  return !admit({}, [&] {
    remove_timer(key);
    dispatch({.event = event, .from = event.entity, .trace = timer.trace});
    if (is_interrupted()) put_timer(key, timer);
  });
}

void ShardStep::park(const Message& message, const Outcome* failure, const Task* task) {
  const std::uint64_t sequence = take_arrival(*this, message);
  Parked parked{.message = message, .unix_time = records.unix_time()};
  if (failure) record_failure(parked, *failure);
  if (task) parked.task = digest_of_task(task->name, task->arguments);
  records.put(with_sequence(queue_of(message), sequence), parked);
  wake_within(kSleepMax);  // A leader with other code looks at parked events when the timer fires.
}

void ShardStep::defer_timer(const std::string& key, const Outcome& obstacle) {
  base::check(is_transient(obstacle), "every search for parked events tries a deferred timer");
  const Event event = timer_in(key);
  const StoredTimer timer = records.get<StoredTimer>(key).value_or(StoredTimer{});
  remove_timer(key);
  park({.event = event, .from = event.entity, .trace = timer.trace}, &obstacle, nullptr);
}

bool ShardStep::waits_for_room(const Outcome& outcome) const {
  return outcome.lacks_room() && rules.lets_signals_wait;
}

void ShardStep::keep_waiting(const Message& signal, std::uint64_t arrival) {
  effects.count_state("signal waits for room");
  records.put(waiting_signal_key(signal.event, arrival),
              Parked{.message = signal, .unix_time = records.unix_time()});
}

void ShardStep::record_failure(Parked& parked, const Outcome& failure) {
  parked.is_refused = failure.end == Outcome::End::Refused;
  parked.code = is_transient(failure) ? Parked::kNotRun : host.code;
  parked.error = error_of(failure);
  if (is_transient(failure) && !search.repeats_at)
    search.repeats_at = records.ask_time().elapsed + kSleepMax;
}

bool ShardStep::apply_kept(const std::string& key, const Message& message, const Outcome& outcome) {
  // A timeout is parked whatever the limits say, so its record must not pay for growth. A workflow
  // that loops would otherwise grow without a bound.
  const auto timeout =
      message.event.method == kTimeoutMethod ? records.get<Parked>(key) : std::nullopt;
  if (timeout) records.erase(key);
  const auto limit = admit({}, [&] {
    records.erase(key);
    apply(message, outcome);
  });
  if (limit && timeout) records.put(key, *timeout);
  return !limit;
}

Retried ShardStep::retry(const std::string& key, Parked parked) {
  const Message& message = parked.message;
  const std::uint64_t arrival = sequence_in(key);
  const std::string parked_key = with_sequence(queue_of(message), arrival);
  const bool was_waiting = key != parked_key;
  const auto keep_parked = [&] {
    if (was_waiting) records.erase(key);
    records.put(parked_key, parked);
    wake_within(kSleepMax);
  };
  if (const auto first = records.first(queue_of(message)); first && first->key < parked_key) {
    keep_parked();
    return Retried::Moved;
  }
  std::optional<Outcome> outcome = run(message, arrival);
  if (!outcome) return Retried::Stayed;
  if (waits_for_room(*outcome)) {
    if (was_waiting) return Retried::Stayed;
    records.erase(key);
    keep_waiting(message, arrival);
    return Retried::Moved;
  }
  if (outcome->end == Outcome::End::Returned) {
    if (apply_kept(key, message, *outcome)) {
      effects.count_state(was_waiting ? "waiting signal admitted" : "parked event succeeded");
      if (!was_waiting) renew_expected_events(*this, message.event.entity);
      return Retried::Ran;
    }
    if (was_waiting) return Retried::NoRoom;
    outcome = no_room();
  }
  const bool is_news = !is_transient(*outcome) || parked.code != Parked::kNotRun;
  if (outcome->end == Outcome::End::Refused && !parked.is_refused.value())
    renew_expected_events(*this, message.event.entity);
  record_failure(parked, *outcome);
  if (is_news) {
    report_failure(message, *outcome);
    keep_parked();
  }
  return was_waiting ? Retried::Moved : Retried::Stayed;
}

void ShardStep::wake_within(base::Duration delay) {
  // The timer fires now if its deadline is unknown, so that no earlier deadline is missed. It also
  // does after a postponed step, whose time lies in the past.
  const bool is_known = wakes_at && !runs.is_repetition();
  delay = is_known ? std::clamp(delay, base::Duration(), kSleepMax) : base::Duration();
  const base::Duration at = access.peek_time().elapsed + delay;
  if (wakes_at && *wakes_at <= at) return;
  wakes_at = at;
  effects.timer(kWakeTimer, delay, delay);
}

void ShardStep::review_parked() {
  search.from = prefix_of(Space::Parked);
  wake_within({});
}

bool ShardStep::continues_workflow(const Event& event) const {
  return may_end_a_wait(host.application->schema(), event) &&
         records.first(prefix_of(Space::OpenWorkflow, event.entity));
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
  const bool has_failed = !event.has_caller() || outcome.end == Outcome::End::Failed;
  const auto fields =
      has_failed || !outcome.log.empty() ? fields_of(message, outcome) : base::LogFields();
  const std::uint64_t count = write_log(outcome, fields);
  const std::string repetition = count > 1 ? fmt::format(" (same traceback, {} times)", count) : "";
  if (has_failed && outcome.obstacle == Outcome::Obstacle::None && !is_discarded_read())
    failures_.push_back(
        {event.entity, type_and_method(host.application->schema(), event.entity.type, event.method),
         error_of(outcome), event.method});
  if (has_failed)
    log(outcome.obstacle == Outcome::Obstacle::EarlierEvent ? base::Severity::Info
                                                            : base::Severity::Error,
        fmt::format("{} {}: {}{}", shown_handler(host.application->schema(), event),
                    event.has_caller() ? "failed" : "is parked", error_of(outcome), repetition),
        fields);
  // An event that only has to wait for its turn has not been handled, unless a client is told so.
  if (access.is_observed() && (event.has_caller() || !is_transient(outcome) ||
                               outcome.obstacle == Outcome::Obstacle::Suspension))
    observe(
        {Observation::Kind::Handled, message, outcome, idempotency_key, 0, asked_time_of(event)});
}

base::LogFields ShardStep::fields_of(const Message& message, const Outcome& outcome) const {
  const Event& event = message.event;
  // A client's call without effects is no step of a workflow.
  const bool is_step = !event.has_caller() ||
                       (event.cause == Event::Cause::Call && outcome.end == Outcome::End::Returned);
  const auto state =
      is_step ? records.get<StoredState>(prefix_of(Space::Entity, event.entity)) : std::nullopt;
  return log_fields(host.application->schema(), event.entity, trace_of_step(message, state));
}

std::uint64_t ShardStep::write_log(const Outcome& outcome, const base::LogFields& fields) {
  std::string traceback;
  for (const LogLine& line : outcome.log)
    if (line.is_traceback) traceback += line.text + '\n';
  std::uint64_t count = 0;
  if (!traceback.empty()) {
    save_log_limits();
    count = is_discarded_read() ? 1 : host.tracebacks.add(traceback, access.peek_time().elapsed);
  }
  for (const LogLine& line : outcome.log)
    if (!line.is_traceback || count == 1)
      log(line.severity, fields.entity + ": " + base::truncated(line.text, kLogLineBytesMax),
          fields);
  return count;
}

void ShardStep::observe(const Observation& observation) {
  if (access.is_observed() && !access.is_read())
    emit([this, bytes = base::Bytes::of(cluster::encode(observation))] {
      effects.reply(table::kObservers, {bytes});
    });
}

}  // namespace ovid::entities
