#include "agents/entities/host.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <utility>

#include "agents/entities/event_order.hpp"
#include "agents/entities/inspection.hpp"
#include "agents/entities/replies.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/shard_step.hpp"
#include "agents/entities/task_steps.hpp"
#include "agents/entities/tombstones.hpp"
#include "agents/entities/waiting_signals.hpp"
#include "agents/entities/workflow_steps.hpp"
#include "agents/entities/workflow_text.hpp"
#include "core/agent/callers.hpp"
#include "core/base/check.hpp"
#include "core/base/match.hpp"

namespace ovid::entities {
namespace {

using Capacity = ShardStep::Capacity;

constexpr base::Duration kNoDeadline = base::Duration::max();
/// A shard gains slots without a step, so it polls while it holds work that it does not serve.
constexpr base::Duration kMovePollInterval = std::chrono::milliseconds(100);
/// A timer that a limit or an unavailable worker keeps from running is tried again after this time.
constexpr base::Duration kTimerRetryDelay = std::chrono::seconds(1);
/// Such retries are this far apart, so that any number of them leaves time for other work.
constexpr base::Duration kTimerRetrySpacing = std::chrono::milliseconds(2);
constexpr base::Duration kForgetRetryDelay = std::chrono::minutes(10);
constexpr base::Duration kFreezeMax = std::chrono::seconds(60);
constexpr int kParkedVisitsPerStep = 4096;

Reply execute(ShardStep& step, const Event& event, const std::string& idempotency_key) {
  const Message message{.event = event};
  const bool is_next =
      event.cause == Event::Cause::Query || fire_expired_timeouts(step, event.entity);
  const std::optional<Outcome> outcome = is_next ? step.run(message) : std::nullopt;
  // Unless a timeout has taken effect, the step is discarded with this reply.
  if (!outcome) return {Status::Unavailable, "the workflow's expired timeout had to run first"};
  if (outcome->end != Outcome::End::Returned)
    step.report_failure(message, *outcome, idempotency_key);
  else if (!step.apply(message, *outcome, Capacity::Applies, idempotency_key))
    return limit_reached("the shard is full", Limits::kCapacity);
  return reply_after(*outcome);
}

Reply serve_write(ShardStep& step, const Event& event, const std::string& idempotency_key) {
  KeyedCall keyed(step, event, idempotency_key);
  if (auto earlier = keyed.earlier_reply()) return *std::move(earlier);
  if (!keyed.has_room())
    return limit_reached("the shard holds too many idempotency keys", Limits::kReplies);
  if (step.is_backlogged()) {
    step.effects.count_state("call refused by the backlog");
    return limit_reached("too many messages and tasks are waiting", Limits::kBacklog);
  }
  Reply reply = execute(step, event, idempotency_key);
  keyed.record(reply);
  return reply;
}

Reply serve_call(ShardStep& step, std::string_view text) {
  const auto parsed = parse_call(text);
  if (const auto* why = std::get_if<std::string>(&parsed)) return {Status::Invalid, *why};
  const Call& call = std::get<Call>(parsed);
  const auto resolved = event_of(call, step.host.application->schema());
  if (const auto* rejection = std::get_if<Reply>(&resolved)) return *rejection;
  const Event& event = std::get<Event>(resolved);
  if (event.cause == Event::Cause::Query) {
    Reply reply = execute(step, event, {});
    if (step.has_read_time())
      step.effects.reply(agent::kListeners, {base::Bytes::of(time_notice_of(text))});
    return reply;
  }
  if (!step.access.is_read()) return serve_write(step, event, call.idempotency_key);
  // The caller's box has other code, in which the method is a query. Asking for the time makes the
  // group discard this step, and repeat the call through its log.
  step.effects.step_time();
  return {};
}

bool is_frozen(ShardStep& step) {
  std::optional<base::Duration>& until = step.host.frozen_until;
  if (until && step.effects.step_time().elapsed >= *until) until.reset();
  return until.has_value();
}

/// Returns whether the partition has accepted the message, now or earlier.
bool accept(ShardStep& step, Partition partition, const Message& message, Capacity capacity) {
  std::string lane = lane_key(Space::Received, partition, partition_of(message.from.key));
  const std::uint64_t received = step.records.get<std::uint64_t>(lane).value_or(0);
  if (message.number <= received) {
    step.effects.count_state("duplicate send ignored");
    return true;
  }
  if (message.number > received + 1) return false;
  if (message.version > step.host.version) {
    step.effects.count_state("send from a later version deferred");
    return false;
  }
  if (!fire_expired_timeouts(step, message.event.entity) || !step.dispatch(message, capacity))
    return false;
  step.records.put(std::move(lane), message.number);
  return true;
}

/// Returns how many of the first messages would hold up an open workflow if a full shard left them.
std::size_t count_in_the_way(const ShardStep& step, const Deliver& deliver) {
  if (!step.host.limits.is_full(step.records.table())) return 0;
  for (std::size_t count = deliver.messages.size(); count > 1; --count) {
    const auto outgoing = cluster::decode<Outgoing>(deliver.messages[count - 1]);
    const Message* message = outgoing ? std::get_if<Message>(&*outgoing) : nullptr;
    if (message && continues_workflow(step, *message)) return count - 1;
  }
  return 0;
}

Reply serve(ShardStep& step, const Deliver& deliver) {
  if (is_frozen(step)) return {Status::Ok, "0"};
  const std::size_t in_the_way = count_in_the_way(step, deliver);
  std::size_t accepted = 0;
  for (; accepted < deliver.messages.size() && !step.is_exhausted(); ++accepted) {
    if (accept_tombstone(step, deliver.partition, deliver.messages[accepted])) continue;
    const auto outgoing = cluster::decode<Outgoing>(deliver.messages[accepted]);
    const Message* message = outgoing ? std::get_if<Message>(&*outgoing) : nullptr;
    const bool uses_margin =
        accepted < in_the_way && step.host.limits.has_margin(step.records.table());
    if (!message || message->event.cause != Event::Cause::Send ||
        partition_of(message->event.entity.key) != deliver.partition ||
        !accept(step, deliver.partition, *message,
                uses_margin ? Capacity::Waived : Capacity::Applies))
      break;
  }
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
      step.effects.step_time().elapsed + std::clamp(freeze.duration, base::Duration(), kFreezeMax);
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
  step.remove_timer(key);
  if (forgets_too_early(step, event)) return step.set_timer(key, kForgetRetryDelay);
  if (step.dispatch({.event = event, .from = event.entity}, Capacity::Applies)) return;
  if (step.is_interrupted()) return step.put_timer(key, *timer);
  const base::Duration now = step.effects.step_time().elapsed;
  base::Duration& retry = step.host.last_timer_retry;
  retry = std::max(retry + kTimerRetrySpacing, now + kTimerRetryDelay);
  step.set_timer(key, retry - now);
}

/// Fires the due timers, earliest first, while the step has room. Returns the time until the next
/// one is due.
base::Duration fire_timers(ShardStep& step) {
  constexpr Space kIndex = Space::TimerIndex;
  std::set<std::pair<base::Duration, Partition>> earliest;  // of each partition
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
  while (!earliest.empty() && earliest.begin()->first <= base::Duration() && !step.is_exhausted()) {
    const Partition partition = earliest.extract(earliest.begin()).value().second;
    fire_timer(step, std::string(first_of(partition)->key));
    if (const auto next = first_of(partition)) schedule(partition, deadline_in(next->key));
  }
  return earliest.empty() ? wait : std::min(wait, earliest.begin()->first);
}

/// Runs the parked events that this code has not tried, or that an operator has released. Returns
/// the time until it has to be called again.
base::Duration retry_parked(ShardStep& step) {
  HostState& host = step.host;
  const std::string space = prefix_of(Space::Parked);
  if (!step.records.table().first(space)) return kNoDeadline;
  std::bitset<kPartitions> served;
  bool awaits_move = false;
  for (std::size_t each = 0; each < kPartitions; ++each) {
    const auto partition = static_cast<Partition>(each);
    served[each] = step.serves(partition);
    awaits_move |= !served[each] && step.records.table().first(prefix_of(Space::Parked, partition));
  }
  if (std::exchange(host.retry_partitions, served) != served) host.retry_from = space;
  if (!host.retry_from && host.reviews_at && step.effects.step_time().elapsed >= *host.reviews_at) {
    host.reviews_at.reset();
    host.retry_from = space;
  }
  for (int left = kParkedVisitsPerStep; host.retry_from; --left) {
    if (left == 0 || step.is_exhausted()) return {};
    const auto entry = step.records.table().first(space, *host.retry_from);
    if (!entry) break;
    // The cursor never points into a queue, so this event is the first of its queue.
    const std::string key(entry->key);
    std::string queue(without_sequence(key));
    auto parked = cluster::decode_stored<Parked>(entry->value);
    const bool is_blocked = !served[partition_in(key)] || parked.code == host.code ||
                            forgets_too_early(step, parked.message.event) ||
                            !step.retry(key, std::move(parked));
    host.retry_from = is_blocked ? after_prefix(std::move(queue)) : std::move(queue);
  }
  host.retry_from.reset();
  return awaits_move ? kMovePollInterval : kSleepMax;
}

void wake(ShardStep& step) {
  step.wakes_at = kNoDeadline;
  // Either chore may exhaust the step, so they take turns at going first.
  std::array chores{fire_timers, retry_parked};
  if (step.host.wakes % 2 == 1) std::ranges::reverse(chores);
  const base::Duration wait = std::min({chores[0](step), chores[1](step), expire_replies(step)});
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
    look_ahead_.before(step, call->contents);
    reply(serve_text(step, call->contents));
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
      step.wake_within(kTimerRetryDelay);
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
  step.wake_within(kMovePollInterval);
  step.commit();
}

}  // namespace ovid::entities
