#include "agents/entities/host/host.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "agents/entities/host/decisions.hpp"
#include "agents/entities/host/inspection.hpp"
#include "agents/entities/host/provisional_deadlines.hpp"
#include "agents/entities/host/replies.hpp"
#include "agents/entities/host/retries.hpp"
#include "agents/entities/host/shard_step.hpp"
#include "agents/entities/host/task_steps.hpp"
#include "agents/entities/host/timer_steps.hpp"
#include "agents/entities/host/tombstones.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/workflows/expected_events.hpp"
#include "agents/entities/workflows/history_store.hpp"
#include "core/agent/callers.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

constexpr base::Duration kFreezeMax = std::chrono::seconds(60);

bool has_margin(const ShardStep& step) {
  return !refusing_limit(step.records().host().limits, step.records().usage(), {});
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
    step.output().report_failure(call, *outcome, idempotency_key);
  return reply_after(*outcome);
}

Reply serve_write(ShardStep& step, const Message& call, const std::string& idempotency_key) {
  const Event& event = call.event;
  KeyedCall keyed(step.records(), event, idempotency_key);
  if (auto earlier = keyed.earlier_reply()) return *std::move(earlier);
  const bool is_next = run_earlier_events(step, event);
  const Demand demand{.is_new_work = !step.records().continues_workflow(event),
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
    step.expect(call);
  else if (reply.status == Status::Ok || (outcome->is_answer() && has_margin(step)))
    stop_expecting(step.records(), call);
  return reply;
}

Reply serve_call(ShardStep& step, std::string_view text) {
  const auto parsed = parse_call(text);
  if (const auto* why = std::get_if<std::string>(&parsed)) return {Status::Invalid, *why};
  const Call& call = std::get<Call>(parsed);
  const auto resolved = event_of(call, step.records().schema());
  if (const auto* rejection = std::get_if<Reply>(&resolved)) return *rejection;
  const Message message{.event = std::get<Event>(resolved),
                        .trace = step.records().rules().has_tracing ? call.trace : TraceParent()};
  if (message.event.cause == Event::Cause::Query) {
    Reply reply = conclude_call(step, message, step.run(message), {});
    if (step.has_read_time()) step.output().notify(time_notice_of(text));
    return reply;
  }
  if (!step.records().access().is_read()) return serve_write(step, message, call.idempotency_key);
  // The caller's box has other code, in which the method is a query.
  step.repeat_as_write();
  return {};
}

/// Returns the bytes that this shard frees when the send is acknowledged.
std::size_t outbox_bytes_of(const ShardStep& step, const Message& send) {
  const Partition sender = partition_of(send.from.key);
  const auto record = step.records().serves(sender)
                          ? step.records().first(outbox_key(sender, send.sequence))
                          : std::nullopt;
  return record ? table::Sequence::kEntryBytes + record->key.size() + record->value.size() : 0;
}

enum class Acceptance : std::uint8_t {
  Accepted,  ///< now or earlier
  NotYet,    ///< The relay's next request may succeed.
  TurnedAway,
};

Acceptance accept(ShardStep& step, Partition partition, const Message& message) {
  switch (decide_send(step.records(), message)) {
    case SendOrder::Duplicate:
      step.records().count_state("duplicate send ignored");
      return Acceptance::Accepted;
    case SendOrder::AfterGap:
      return Acceptance::NotYet;
    case SendOrder::LaterVersion:
      step.records().count_state("send from a later version deferred");
      return Acceptance::TurnedAway;
    case SendOrder::Next:
      break;
  }
  if (!run_earlier_events(step, message.event))
    return step.is_exhausted() ? Acceptance::NotYet : Acceptance::TurnedAway;
  const auto dispatch = [&] { step.dispatch(message); };
  if (step.admit({}, dispatch, outbox_bytes_of(step, message))) return Acceptance::TurnedAway;
  if (step.is_interrupted()) return Acceptance::NotYet;
  stop_expecting(step.records(), message);
  step.records().put(lane_key(Space::Received, partition, partition_of(message.from.key)),
                     message.number);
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
  Acceptance last = step.is_frozen() ? Acceptance::TurnedAway : Acceptance::Accepted;
  std::size_t accepted = 0;
  while (last == Acceptance::Accepted && accepted < deliver.messages.size() &&
         !step.is_exhausted()) {
    if (!accept_tombstone(step.records(), deliver.partition, deliver.messages[accepted])) {
      const auto send = offered_send(deliver, accepted);
      last = send ? accept(step, deliver.partition, *send) : Acceptance::NotYet;
    }
    if (last == Acceptance::Accepted) ++accepted;
  }
  if (last == Acceptance::TurnedAway)
    for (std::size_t each = accepted; each < deliver.messages.size(); ++each)
      if (const auto send = offered_send(deliver, each)) step.expect(*send);
  for (const Message& send : deliver.waiting)
    if (is_send_to(deliver.partition, send)) step.expect(send);
  return {Status::Ok, std::to_string(accepted)};
}

Reply serve(ShardStep& step, const Acknowledge& acknowledge) {
  if (step.is_frozen()) return {Status::Unavailable, "the shard is frozen for a backup or a drop"};
  for (const std::uint64_t sequence : acknowledge.sequences)
    if (std::string key = outbox_key(acknowledge.partition, sequence);
        step.records().table().find(key))
      step.records().erase(std::move(key));
    else
      erase_tombstone(step.records(), acknowledge.partition, sequence);
  return {};
}

Reply serve(ShardStep& step, const Finish& finish) {
  return finish_attempt(step, finish);
}

Reply serve(ShardStep& step, const Freeze& freeze) {
  step.freeze(std::clamp(freeze.duration, base::Duration(), kFreezeMax));
  Page page;
  for (std::size_t next = freeze.partition; next < kPartitions && !page.partition; ++next)
    if (!step.records().serves(static_cast<Partition>(next)))
      page.partition = static_cast<Partition>(next);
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

void wake(ShardStep& step, HostState& host) {
  step.records().agenda().wakes_at = kNoDeadline;
  if (!host.obstructed_at || !has_margin(step))
    host.obstructed_at = step.records().ask_time().elapsed;
  // Either chore may exhaust the step, so they take turns at going first.
  std::array chores{fire_timers, retry_parked};
  if (host.wakes % 2 == 1) std::ranges::reverse(chores);
  const base::Duration wait =
      std::min({stamp_deadlines(step.records()), chores[0](step), chores[1](step),
                expire_replies(step.records()), evict_histories(step.records())});
  if (wait == kNoDeadline) return;
  // The group's time lags a little, so an exact delay would often wake the host too early.
  step.records().wake_within(wait > base::Duration() ? wait + std::chrono::milliseconds(1) : wait);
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
  if (is_timer) wake(step, state_);
  if (call && call->port.value >= agent::kFirstCallPort) {
    prefetcher_.before(step, call->contents);
    reply(serve_text(step, call->contents));
    if (step.records().has_written(prefix_of(Space::Timeline)) ||
        step.records().has_written(prefix_of(Space::History)))
      evict_histories(step.records());
  }
  awaits_round_ = step.state() == StepState::AwaitsRound;
  switch (step.state()) {
    case StepState::AwaitsRound:
      effects.count_state("step postponed for a round of clock readings");
      step.discard();
      runs_.await_round();
      return step.postpone();
    case StepState::AwaitsHandler:
      effects.count_state("step postponed for a late handler");
      runs_.postpone(step.records().access().is_read());
      return step.postpone();
    case StepState::LacksWorker:
      step.discard();
      if (call) {
        reply({Status::Unavailable, step.worker_problem()});
      } else {
        step.records().agenda().wakes_at = kNoDeadline;
        step.records().wake_within(std::min(stamp_deadlines(step.records()), kTimerRetryDelay));
      }
      break;
    case StepState::Running:
    case StepState::EndsEarly:
      break;
  }
  step.commit();
  state_.wakes += is_timer ? 1 : 0;
  if (!step.records().access().is_read()) runs_.end_write();
}

void Host::imported(std::string_view page, base::Duration shift, agent::Effects& effects) {
  ShardStep step(state_, runs_, effects);
  table::Table::scan_page(page, [&](table::Table::Entry entry) {
    if (static_cast<Space>(table::space_of(entry.key)) != Space::Header) return false;
    auto header = cluster::decode_stored<PartitionHeader>(entry.value);
    header.clock_offset -= shift;
    step.records().put(std::string(entry.key), header);
    return true;
  });
  state_.obstructed_at.reset();  // The other shard may have been full.
  step.records().wake_within(kMovePollInterval);
  step.commit();
}

}  // namespace ovid::entities
