#include "agents/entities/host/shard_step.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/entities/host/decisions.hpp"
#include "agents/entities/host/open_tasks.hpp"
#include "agents/entities/host/outcome_writer.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/workflow_runs.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

constexpr int kHandlersPerStepMax = 128;
constexpr std::size_t kStepBytesMax = std::size_t{256} << 10;

}  // namespace

class ShardStep::StepEnvironment final : public Environment {
 public:
  StepEnvironment(ShardStep& step, Partition partition) : step_(step), partition_(partition) {}

  base::Duration now() override {
    note_time_read();
    return step_.records_.event_time(partition_);
  }
  base::Duration unix_time() override {
    note_time_read();
    return step_.records_.ask_time().unix_time;
  }
  std::uint32_t choose(std::uint32_t count) override {
    note_time_read();
    step_.records_.ask_time();  // The group derives its choices from the time.
    return step_.effects_.choose(count);
  }
  agent::StepTime peek_time() override {
    agent::StepTime time = step_.access_.peek_time();
    const auto header = step_.records_.get<PartitionHeader>(prefix_of(Space::Header, partition_));
    if (header) time.elapsed += header->clock_offset;
    return time;
  }
  agent::Level level() override { return step_.access_.level(); }

 private:
  void note_time_read() {
    step_.has_read_time_ = true;
    step_.output_.note_time_read();
  }

  ShardStep& step_;
  const Partition partition_;
};

ShardStep::ShardStep(HostState& host, HandlerRuns& runs, agent::Effects& effects)
    : host_(host),
      runs_(runs),
      effects_(effects),
      access_(dynamic_cast<table::Access&>(effects)),
      records_(host, effects, access_, runs.is_repetition()),
      output_(records_, host.log_limits, effects, access_) {}

StepState ShardStep::state() const {
  if (records_.has_asked_time() && access_.can_await_round()) return StepState::AwaitsRound;
  if (!interruption_) return StepState::Running;
  if (handlers_ > 0) return StepState::EndsEarly;
  return std::holds_alternative<Pending>(*interruption_) ? StepState::AwaitsHandler
                                                         : StepState::LacksWorker;
}

bool ShardStep::is_exhausted() const {
  // After one late handler, the next is probably late too. It then runs only once if it is the
  // first of its step, which keeps its time.
  return is_interrupted() || handlers_ >= kHandlersPerStepMax ||
         records_.written_bytes() >= kStepBytesMax ||
         (handlers_ > 0 && (runs_.is_repetition() || access_.is_overdue()));
}

const std::string& ShardStep::worker_problem() const {
  return std::get<Unavailable>(interruption_.value()).why;
}

void ShardStep::discard() {
  access_.discard_effects();
  records_.roll_back(Transaction(effects_, access_));
  records_.agenda() = host_.agenda;
  output_.discard();
}

void ShardStep::commit() {
  records_.commit();
  host_.agenda = records_.agenda();
  for (const FailureReport& failure : output_.failures()) runs_.report(failure);
}

std::optional<Outcome> ShardStep::run(const Message& message, std::uint64_t arrival) {
  const Event& event = message.event;
  const Partition partition = partition_of(event.entity.key);
  base::check(records_.serves(partition),
              "a handler runs only in the shard that serves its entity");
  if (state() == StepState::AwaitsRound) return std::nullopt;
  base::check(!is_interrupted(), "an interrupted step runs no further handler");
  records_.forget_event_time();
  if (event.cause == Event::Cause::Timer) records_.event_time(partition);
  if (auto obstacle = order_obstacle(message, arrival)) return obstacle;
  HandlerResult handled = handle(message, arrival);
  if (auto* const suspended = std::get_if<Suspended>(&handled))
    handled = obstructed(Outcome::Obstacle::Suspension, std::move(suspended->why));
  if (auto* outcome = std::get_if<Outcome>(&handled)) {
    ++handlers_;
    return std::move(*outcome);
  }
  if (handlers_ > 0) records_.count_state("step ended before a late handler");
  interruption_ = std::move(handled);
  return std::nullopt;
}

std::optional<Outcome> ShardStep::order_obstacle(const Message& message, std::uint64_t arrival) {
  using Obstacle = Outcome::Obstacle;
  switch (decide_turn(records_, message, arrival)) {
    case Turn::Now:
      break;
    case Turn::AfterTimeout:
      records_.count_state("event held back by an earlier timeout");
      return obstructed(Obstacle::Timeout,
                        "the workflow's timeout is parked, and has to take effect first");
    case Turn::AfterEvent:
      records_.count_state("event held back by an earlier event");
      return obstructed(Obstacle::EarlierEvent,
                        "an earlier event could end the same wait, and has to take effect first; "
                        "`ovid entities FILE AGENT show TYPE/KEY` lists it");
    case Turn::TimeoutAfterEvent:
      records_.count_state("timeout held back by an earlier event");
      return obstructed(
          Obstacle::Timeout,
          "an event that has come before its deadline is parked, and has to take effect first");
  }
  return std::nullopt;
}

std::optional<StoredState> ShardStep::handler_state_of(const EntityId& entity) const {
  auto state = records_.state_of(entity);
  if (state && state->revision != 0) state->tables = tables_of(records_.table(), entity);
  return state;
}

HandlerResult ShardStep::handle(const Message& message, std::uint64_t arrival) {
  const Event& event = message.event;
  if (follows_waiting_signal(records_, event, arrival))
    return full_queue_outcome(event, records_.schema());
  auto state = handler_state_of(event.entity);
  if (is_for_another_run(message, state)) {
    records_.count_state("message for another run ignored");
    return Outcome{.keeps_state = true};
  }
  if (asks_for_open_result(records_.schema(), event, state)) return Outcome{Outcome::End::NotYet};
  if (state && state->wait && event.cause != Event::Cause::Query &&
      records_.rules().reports_pending_events)
    state->pending = pending_members(records_, message, arrival);
  StepEnvironment environment(*this, partition_of(event.entity.key));
  HandlerResult handled = runs_.handle(event, std::move(state), environment, access_.is_read());
  if (const auto* outcome = std::get_if<Outcome>(&handled))
    if (std::string why = level_objection(*outcome); !why.empty()) return Suspended{std::move(why)};
  return handled;
}

std::string ShardStep::level_objection(const Outcome& outcome) const {
  const auto needs = [this](const char* feature, agent::Level level) {
    return fmt::format(
        "{} need level {}, and the shard is at level {}; run `ovid upgrade` once every box has "
        "this release",
        feature, level, access_.level());
  };
  if (!records_.rules().has_state_reserve && !outcome.deletes &&
      outcome.state.size() > kJsonBytesMax)
    return needs("workflows with a state of over 1 MiB", agent::kRunsLevel);
  const auto is_call = [](const Send& send) { return !send.context.empty(); };
  if (!records_.rules().has_workflows &&
      (outcome.awaited || std::ranges::any_of(outcome.sends, is_call)))
    return needs("workflows", agent::kWorkflowLevel);
  return records_.rules().has_tables || outcome.table_changes.empty()
             ? ""
             : needs("tables", agent::kTablesLevel);
}

void ShardStep::run_ahead(Event event) {
  auto state = handler_state_of(event.entity);
  if (asks_for_open_result(records_.schema(), event, state)) return;
  const agent::StepTime time = StepEnvironment(*this, partition_of(event.entity.key)).peek_time();
  records_.count_state("handler started ahead of its step");
  runs_.run_ahead({std::move(event), std::move(state), time, access_.level()});
}

std::optional<Limit> ShardStep::admit(Demand demand, const std::function<void()>& change,
                                      std::size_t freed_bytes) {
  base::check(!tentative_sends_, "a change is admitted as a whole");
  const ShardUsage before = records_.usage();
  const auto limit_if = [&](bool grows, bool adds_waiting_signal) {
    demand.grows = grows;
    demand.adds_waiting_signal = adds_waiting_signal;
    return refusing_limit(host_.limits, before, demand);
  };
  if (!limit_if(true, true)) {
    change();
    return std::nullopt;
  }
  Transaction unchanged = records_.checkpoint();
  tentative_sends_.emplace();
  output_.begin_buffering();
  change();
  const auto sends = std::exchange(tentative_sends_, std::nullopt).value();
  if (state() == StepState::AwaitsRound) {
    output_.end_buffering(false);
    return std::nullopt;
  }
  const ShardUsage after = records_.usage();
  const auto limit = limit_if(after.data > before.data + freed_bytes,
                              after.waiting_signals > before.waiting_signals);
  output_.end_buffering(!limit);
  if (!limit) return std::nullopt;
  records_.roll_back(std::move(unchanged));
  note_refusal(*limit);
  // A payment often reaches its workflow through a child or an entity.
  for (const Message& send : sends)
    if (records_.serves(partition_of(send.event.entity.key)) && !is_cancellation(send.event.method))
      expect(send);
  return limit;
}

void ShardStep::note_refusal(Limit limit) {
  if (limit == Limit::Replies) return;
  if (limit == Limit::Backlog) return records_.count_state("call refused by the backlog");
  records_.count_state("full shard refused to grow");
  if (limit == Limit::Margin) {
    records_.count_state("accepted work waits at the end of the margin");
    host_.obstructed_at = records_.ask_time().elapsed;
  }
  output_.warn_of_capacity();
}

void ShardStep::apply(const Message& message, const Outcome& outcome,
                      const std::string& idempotency_key) {
  base::check(outcome.end == Outcome::End::Returned, "only a handler that returns has effects");
  const Event& event = message.event;
  output_.log_lines(message, outcome);
  const std::uint64_t sequence =
      event.cause == Event::Cause::Query ? 0 : write_outcome(records_, output_, message, outcome);
  if (tentative_sends_)
    for (const Send& send : outcome.sends)
      tentative_sends_->push_back({send.event(event.entity), event.entity});
  if (access_.is_observed())
    output_.observe({Observation::Kind::Handled, message, outcome, idempotency_key, sequence,
                     records_.noted_time_of(event)});
}

void ShardStep::dispatch(const Message& message, const Task* task) {
  base::check(!message.event.has_caller(), "a call is answered, and never parked");
  if (follows_parked_send(records_, message)) {
    records_.count_state("send queued behind a parked one");
    return park(message, nullptr, task);
  }
  const std::optional<Outcome> outcome = run(message);
  if (!outcome) return;
  switch (decide_disposition(records_, *outcome)) {
    case Disposition::Apply:
      return apply(message, *outcome);
    case Disposition::WaitForRoom:
      return records_.put_waiting_signal(message, take_arrival(message));
    case Disposition::Park:
      output_.report_failure(message, *outcome);
      return park(message, &*outcome, task);
  }
}

std::uint64_t ShardStep::take_arrival(const Message& message) {
  if (const auto reserved = usable_arrival(records_, message)) return *reserved;
  return records_.take_sequences(partition_of(message.event.entity.key), 1);
}

void ShardStep::park(const Message& message, const Outcome* failure, const Task* task) {
  const std::uint64_t arrival = take_arrival(message);
  Parked parked{.message = message, .unix_time = records_.unix_time()};
  if (failure) records_.record_failure(parked, *failure);
  if (task) parked.task = digest_of_task(task->name, task->arguments);
  records_.put_parked(with_sequence(queue_of(message), arrival), parked);
}

void ShardStep::expect(const Message& message) {
  if (!can_be_expected(records_, message)) return;
  if (const auto key = find_expected(records_, message)) return extend_expected(records_, *key);
  if (!expired_timeout(message.event.entity)) add_expected(records_, message);
}

void ShardStep::renew_expected_calls(const EntityId& workflow) {
  for (const ExpectedEvent& event : expected_events(records_, workflow))
    if (event.cause == Event::Cause::Call) expect(expected_call(workflow, event));
}

std::optional<std::string> ShardStep::expired_timeout(const EntityId& workflow,
                                                      base::Duration age) {
  auto key = find_timeout(records_, workflow);
  if (key && !has_expired(records_, *key, records_.now(partition_in(*key)) - age)) key.reset();
  return key;
}

void ShardStep::freeze(base::Duration duration) {
  host_.frozen_until = records_.ask_time().elapsed + duration;
}

bool ShardStep::is_frozen() {
  std::optional<base::Duration>& until = host_.frozen_until;
  if (until && records_.ask_time().elapsed >= *until) until.reset();
  return until.has_value();
}

}  // namespace ovid::entities
