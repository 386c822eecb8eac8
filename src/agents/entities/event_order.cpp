#include "agents/entities/event_order.hpp"

#include <optional>
#include <string>
#include <utility>

#include "agents/entities/waiting_signals.hpp"
#include "agents/entities/workflow_record.hpp"
#include "agents/entities/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// A loop of waits without a duration must not keep all events out.
constexpr int kTimeoutsPerArrivalMax = 8;

/// Returns the key of the workflow's timeout, if its deadline is at least `age` in the past.
std::optional<std::string> expired_timeout(ShardStep& step, const EntityId& workflow,
                                           base::Duration age = {}) {
  const auto timer = step.records.first(prefix_of(Space::Timer, workflow) + kTimeoutMethod);
  if (!timer) return std::nullopt;
  std::string key(timer->key);
  const base::Duration deadline = cluster::decode_stored<StoredTimer>(timer->value).deadline;
  if (deadline + age > step.records.now(partition_of(workflow.key))) return std::nullopt;
  return key;
}

/// Returns whether an event that could end the wait is kept, and has come before the timeout.
/// New code need not end a refusal, so no send in the queue of a refused one counts.
bool is_held_back(const ShardStep& step, const EntityId& workflow, const OpenWait& wait,
                  std::uint64_t timeout) {
  if (has_earlier_signal(step, workflow, &wait, timeout)) return true;
  bool is_held = false;
  std::string refused_queue;
  step.records.table().scan(prefix_of(Space::Parked, workflow), {}, [&](table::Table::Entry entry) {
    const std::string_view queue = without_sequence(entry.key);
    if (queue == refused_queue || sequence_in(entry.key) > timeout) return true;
    const auto parked = cluster::decode_stored<Parked>(entry.value);
    if (parked.is_refused.value())
      refused_queue = queue;
    else
      is_held = wait.may_end_with(parked.message.event);
    return !is_held;
  });
  return is_held;
}

}  // namespace

void fire_timeout(ShardStep& step, const std::string& key) {
  const StoredTimer timer = step.records.get<StoredTimer>(key).value();
  const Event event = timer_in(key);
  // A signal that waits for room has come before the deadline, or the timer would be gone.
  if (admit_awaited_signal(step, event.entity)) return;
  const Message message{.event = event, .from = event.entity};
  step.remove_timer(key);
  if (step.dispatch(message, ShardStep::Capacity::Applies)) return;
  if (step.is_interrupted()) return step.put_timer(key, timer);
  // Setting the timer again, as for an entity, would move its place in the order.
  step.defer(message, "the shard has no room for it");
}

bool fire_expired_timeouts(ShardStep& step, const EntityId& entity) {
  for (int left = kTimeoutsPerArrivalMax; left > 0; --left) {
    const auto key = expired_timeout(step, entity);
    if (!key) return true;
    fire_timeout(step, *key);
    if (step.is_interrupted()) return false;
  }
  return !expired_timeout(step, entity, base::Duration(1));
}

void defer_expired_timeout(ShardStep& step, const EntityId& entity) {
  const auto key = expired_timeout(step, entity);
  if (!key) return;
  step.remove_timer(*key);
  step.defer({.event = timer_in(*key), .from = entity}, "it has expired, and runs next");
}

const char* order_objection(const ShardStep& step, const Event& event, std::uint64_t arrival) {
  if (event.cause == Event::Cause::Query ||
      !step.records.first(prefix_of(Space::Parked, event.entity)))
    return nullptr;
  if (event.method == kTimeoutMethod)
    return is_held_back(step, event.entity, step.wait_of(event.entity), arrival)
               ? "an event that has come before its deadline is parked, and has to take effect "
                 "first"
               : nullptr;
  const auto parked =
      step.records.first(parked_prefix(event.entity, Event::Cause::Timer) + kTimeoutMethod);
  if (!parked || event.cause == Event::Cause::Timer || sequence_in(parked->key) > arrival)
    return nullptr;
  const std::uint64_t timeout = sequence_in(parked->key);
  const OpenWait wait = step.wait_of(event.entity);
  if (!wait.may_end_with(event) && !is_cancellation(event.method) &&
      is_held_back(step, event.entity, wait, timeout))
    return nullptr;
  return "the workflow's timeout is parked, and has to take effect first";
}

}  // namespace ovid::entities
