#include "agents/entities/host/host.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "agents/entities/host/inspection.hpp"
#include "agents/entities/host/parked_search.hpp"
#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/host/replies.hpp"
#include "agents/entities/host/shard_step.hpp"
#include "agents/entities/host/task_steps.hpp"
#include "agents/entities/host/tombstones.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "agents/entities/workflows/waiting_signals.hpp"
#include "agents/entities/workflows/workflow_steps.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/agent/callers.hpp"
#include "core/base/check.hpp"
#include "core/base/match.hpp"

namespace ovid::entities {
namespace {

constexpr base::Duration kNoDeadline = base::Duration::max();
constexpr base::Duration kForgetRetryDelay = std::chrono::minutes(10);
constexpr base::Duration kFreezeMax = std::chrono::seconds(60);

bool has_margin(const ShardStep& step) {
  return !refusing_limit(step.host.limits, step.usage(), {});
}

/// Performs the outcome of a client's call. Without one, the step has been interrupted.
Reply conclude_call(ShardStep& step, const Message& call, const std::optional<Outcome>& outcome,
                    const std::string& idempotency_key) {
  // Unless an earlier event has taken effect, the step is discarded with this reply.
  if (!outcome) return {Status::Unavailable, "an earlier event of the workflow had to run first"};
  if (outcome->obstacle == Outcome::Obstacle::EarlierEvent)
    return {Status::Unavailable, outcome->text};
  if (outcome->end == Outcome::End::Returned)
    step.apply(call, *outcome, idempotency_key);
  else
    step.report_failure(call, *outcome, idempotency_key);
  return reply_after(*outcome);
}

Reply serve_write(ShardStep& step, const Message& call, const std::string& idempotency_key) {
  const Event& event = call.event;
  KeyedCall keyed(step, event, idempotency_key);
  if (auto earlier = keyed.earlier_reply()) return *std::move(earlier);
  const bool is_next = run_earlier_events(step, event);
  const Demand demand{.is_new_work = !step.continues_workflow(event),
                      .has_new_key = !idempotency_key.empty()};
  std::optional<Outcome> outcome;
  Reply reply;
  const auto limit = step.admit(demand, [&] {
    if (is_next) outcome = step.run(call);
    reply = conclude_call(step, call, outcome, idempotency_key);
    keyed.record(reply);
  });
  if (limit) reply = reply_at(*limit);
  if (reply.status == Status::Unavailable || is_transient(*outcome))
    expect_event(step, call);
  else if (reply.status == Status::Ok || (outcome->is_answer() && has_margin(step)))
    stop_expecting(step, call);
  return reply;
}

Reply serve_call(ShardStep& step, std::string_view text) {
  const auto parsed = parse_call(text);
  if (const auto* why = std::get_if<std::string>(&parsed)) return {Status::Invalid, *why};
  const Call& call = std::get<Call>(parsed);
  const auto resolved = event_of(call, step.host.application->schema());
  if (const auto* rejection = std::get_if<Reply>(&resolved)) return *rejection;
  const Message message{.event = std::get<Event>(resolved),
                        .trace = step.rules.has_tracing ? call.trace : TraceParent()};
  if (message.event.cause == Event::Cause::Query) {
    Reply reply = conclude_call(step, message, step.run(message), {});
    if (step.has_read_time())
      step.effects.reply(agent::kListeners, {base::Bytes::of(time_notice_of(text))});
    return reply;
  }
  if (!step.access.is_read()) return serve_write(step, message, call.idempotency_key);
  // The caller's box has other code, in which the method is a query. Asking for the time makes the
  // group discard this step, and repeat the call through its log.
  step.effects.step_time();
  return {};
}

bool is_frozen(ShardStep& step) {
  std::optional<base::Duration>& until = step.host.frozen_until;
  if (until && step.records.ask_time().elapsed >= *until) until.reset();
  return until.has_value();
}

/// Returns the bytes that this shard frees when the send is acknowledged.
std::size_t outbox_bytes_of(const ShardStep& step, const Message& send) {
  const Partition sender = partition_of(send.from.key);
  const auto record =
      step.serves(sender) ? step.records.first(outbox_key(sender, send.sequence)) : std::nullopt;
  return record ? table::Sequence::kEntryBytes + record->key.size() + record->value.size() : 0;
}

enum class Acceptance : std::uint8_t {
  Accepted,  ///< now or earlier
  NotYet,    ///< The relay's next request may succeed.
  HeldBack,
};

Acceptance accept(ShardStep& step, Partition partition, const Message& message) {
  std::string lane = lane_key(Space::Received, partition, partition_of(message.from.key));
  const std::uint64_t received = step.records.get<std::uint64_t>(lane).value_or(0);
  if (message.number <= received) {
    step.effects.count_state("duplicate send ignored");
    return Acceptance::Accepted;
  }
  if (message.number > received + 1) return Acceptance::NotYet;
  if (message.version > step.host.version) {
    step.effects.count_state("send from a later version deferred");
    return Acceptance::HeldBack;
  }
  if (!run_earlier_events(step, message.event))
    return step.is_exhausted() ? Acceptance::NotYet : Acceptance::HeldBack;
  const auto dispatch = [&] { step.dispatch(message); };
  if (step.admit({}, dispatch, outbox_bytes_of(step, message))) return Acceptance::HeldBack;
  if (step.is_interrupted()) return Acceptance::NotYet;
  stop_expecting(step, message);
  step.records.put(std::move(lane), message.number);
  return Acceptance::Accepted;
}

bool is_send_to(Partition partition, const Message& message) {
  return message.event.cause == Event::Cause::Send &&
         partition_of(message.event.entity.key) == partition;
}

std::optional<Message> offered_send(const Deliver& deliver, std::size_t index) {
  auto outgoing = cluster::decode<Outgoing>(deliver.messages[index]);
  Message* const message = outgoing ? std::get_if<Message>(&*outgoing) : nullptr;
  if (!message || !is_send_to(deliver.partition, *message)) return std::nullopt;
  return std::move(*message);
}

Reply serve(ShardStep& step, const Deliver& deliver) {
  Acceptance last = is_frozen(step) ? Acceptance::HeldBack : Acceptance::Accepted;
  std::size_t accepted = 0;
  while (last == Acceptance::Accepted && accepted < deliver.messages.size() &&
         !step.is_exhausted()) {
    if (!accept_tombstone(step, deliver.partition, deliver.messages[accepted])) {
      const auto send = offered_send(deliver, accepted);
      last = send ? accept(step, deliver.partition, *send) : Acceptance::NotYet;
    }
    if (last == Acceptance::Accepted) ++accepted;
  }
  if (last == Acceptance::HeldBack)
    for (std::size_t each = accepted; each < deliver.messages.size(); ++each)
      if (const auto send = offered_send(deliver, each)) expect_event(step, *send);
  for (const Message& send : deliver.waiting)
    if (is_send_to(deliver.partition, send)) expect_event(step, send);
  return {Status::Ok, std::to_string(accepted)};
}

Reply serve(ShardStep& step, const Acknowledge& acknowledge) {
  if (is_frozen(step)) return {Status::Unavailable, "the shard is frozen for a backup or a drop"};
  for (const std::uint64_t sequence : acknowledge.sequences)
    if (std::string key = outbox_key(acknowledge.partition, sequence);
        step.records.table().find(key))
      step.records.erase(std::move(key));
    else
      erase_tombstone(step, acknowledge.partition, sequence);
  return {};
}

Reply serve(ShardStep& step, const Finish& finish) {
  return finish_attempt(step, finish);
}

Reply serve(ShardStep& step, const Freeze& freeze) {
  step.host.frozen_until =
      step.records.ask_time().elapsed + std::clamp(freeze.duration, base::Duration(), kFreezeMax);
  Page page;
  for (std::size_t next = freeze.partition; next < kPartitions && !page.partition; ++next)
    if (!step.serves(static_cast<Partition>(next))) page.partition = static_cast<Partition>(next);
  return {Status::Ok, cluster::encode(page)};
}

Reply serve(ShardStep& step, const Visit& visit) {
  return visit_records(step, visit);
}

Reply serve_text(ShardStep& step, std::string_view text) {
  const auto request = parse_request(text);
  if (!request) return serve_call(step, text);
  return std::visit([&](const auto& each) { return serve(step, each); }, *request);
}

void fire_timer(ShardStep& step, const std::string& index) {
  const std::string key = indexed_key(Space::Timer, index);
  const auto timer = step.records.get<StoredTimer>(key);
  // A salvage may have kept a key of the index without its timer.
  if (!timer || timer->deadline != deadline_in(index)) return step.records.erase(index);
  const Event event = timer_in(key);
  if (event.method == kTimeoutMethod) return fire_timeout(step, key);
  if (event.method == kAdmitMethod) return admit_signals(step, event.entity);
  if (event.method == kExpectMethod) return review_expected_event(step, key);
  if (event.method == kForgetMethod) {
    if (provisional_deadlines(step, event.entity).retention) return step.postpone_timer(key);
    // A history ends with the retention, even if the workflow cannot be deleted yet.
    if (const auto state = step.records.get<StoredState>(prefix_of(Space::Entity, event.entity)))
      erase_history(step.records, event.entity, *state);
  }
  if (forgets_too_early(step, event)) {
    step.remove_timer(key);
    return step.set_timer(key, kForgetRetryDelay);
  }
  if (!step.dispatch_timer(key)) step.postpone_timer(key);
}

/// Fires the due timers, earliest first, while the step has room. Returns the time until the next
/// one is due.
base::Duration fire_timers(ShardStep& step) {
  constexpr Space kIndex = Space::TimerIndex;
  EarliestTimers earliest;
  const auto first_of = [&](Partition partition) {
    return step.records.table().first(prefix_of(kIndex, partition));
  };
  const auto schedule = [&](Partition partition, base::Duration deadline) {
    earliest.emplace(deadline - step.records.now(partition), partition);
  };
  base::Duration wait = kNoDeadline;
  const std::string space = prefix_of(kIndex);
  for (std::string from; const auto entry = step.records.table().first(space, from);) {
    const Partition partition = partition_in(entry->key);
    from = after_prefix(prefix_of(kIndex, partition));
    // The other shard of a move has the same keys, and only the one that serves them may act.
    if (step.serves(partition))
      schedule(partition, deadline_in(entry->key));
    else
      wait = kMovePollInterval;
  }
  std::size_t started = 0;
  while (!earliest.empty() && earliest.begin()->first <= base::Duration() && !step.is_exhausted()) {
    if (started == 0) started = start_due_timers(step, earliest);
    --started;
    const Partition partition = earliest.extract(earliest.begin()).value().second;
    // A timer of another partition may have renewed the expected event that was due here.
    if (const std::string index(first_of(partition)->key);
        deadline_in(index) <= step.records.now(partition))
      fire_timer(step, index);
    if (const auto next = first_of(partition)) schedule(partition, deadline_in(next->key));
  }
  return earliest.empty() ? wait : std::min(wait, earliest.begin()->first);
}

void wake(ShardStep& step) {
  step.wakes_at = kNoDeadline;
  if (!step.host.obstructed_at || !has_margin(step))
    step.host.obstructed_at = step.records.ask_time().elapsed;
  // Either chore may exhaust the step, so they take turns at going first.
  std::array chores{fire_timers, retry_parked};
  if (step.host.wakes % 2 == 1) std::ranges::reverse(chores);
  const base::Duration wait = std::min({stamp_deadlines(step), chores[0](step), chores[1](step),
                                        expire_replies(step), evict_histories(step)});
  if (wait == kNoDeadline) return;
  // The group's time lags a little, so an exact delay would often wake the host too early.
  step.wake_within(wait > base::Duration() ? wait + std::chrono::milliseconds(1) : wait);
}

}  // namespace

Host::Host(std::shared_ptr<Application> application, std::uint32_t version, std::uint32_t code_hash,
           const config::Attributes& attributes)
    : state_{std::move(application), version, cluster::code_id(version, code_hash),
             Limits(attributes)},
      runs_(state_.application, state_.limits.handler_deadline.value_or(
                                    state_.application->worker().handler_deadline)) {
  base::check(version > 0, "versions begin at 1");
}

void Host::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* start = std::get_if<agent::Start>(&event)) {
    state_.incarnation = start->incarnation.value;
    // Once a shard has asked for the time, its moves carry it, which imported() needs.
    effects.step_time();
    // A new leader discards the effects of its start, so wakes_at stays unknown.
    return effects.timer(kWakeTimer, {}, {});
  }
  ShardStep step(state_, runs_, effects);
  const auto* call = std::get_if<agent::Delivery>(&event);
  const auto reply = [&](const Reply& given) {
    effects.send(agent::Route{{call->port.value}}, text_of(given));
  };
  const bool is_timer = std::holds_alternative<agent::Timer>(event);
  if (is_timer) wake(step);
  if (call && call->port.value >= agent::kFirstCallPort) {
    prefetcher_.before(step, call->contents);
    reply(serve_text(step, call->contents));
    if (step.records.has_written(prefix_of(Space::Timeline)) ||
        step.records.has_written(prefix_of(Space::History)))
      evict_histories(step);
  }
  awaits_round_ = step.awaits_round();
  if (awaits_round_) {
    effects.count_state("step postponed for a round of clock readings");
    step.discard();
    runs_.await_round();
    return step.access.postpone();
  }
  if (step.stall<Pending>()) {
    effects.count_state("step postponed for a late handler");
    runs_.postpone(step.access.is_read());
    return step.access.postpone();
  }
  if (const auto* unavailable = step.stall<Unavailable>()) {
    step.discard();
    if (call) {
      reply({Status::Unavailable, unavailable->why});
    } else {
      step.wakes_at = kNoDeadline;
      step.wake_within(std::min(stamp_deadlines(step), kTimerRetryDelay));
    }
  }
  step.commit();
  state_.wakes += is_timer ? 1 : 0;
  if (!step.access.is_read()) runs_.end_write();
}

void Host::imported(std::string_view page, base::Duration shift, agent::Effects& effects) {
  ShardStep step(state_, runs_, effects);
  table::Table::scan_page(page, [&](table::Table::Entry entry) {
    if (static_cast<Space>(table::space_of(entry.key)) != Space::Header) return false;
    auto header = cluster::decode_stored<PartitionHeader>(entry.value);
    header.clock_offset -= shift;
    step.records.put(std::string(entry.key), header);
    return true;
  });
  state_.obstructed_at.reset();  // The other shard may have been full.
  step.wake_within(kMovePollInterval);
  step.commit();
}

}  // namespace ovid::entities
