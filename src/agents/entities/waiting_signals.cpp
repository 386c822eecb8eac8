#include "agents/entities/waiting_signals.hpp"

#include <optional>
#include <string>
#include <utility>

#include "agents/entities/workflow_record.hpp"
#include "agents/entities/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// Returns the key of the oldest waiting signal. With a wait, only those that could end it count.
std::optional<std::string> oldest_signal(const ShardStep& step, const EntityId& entity,
                                         const OpenWait* wait) {
  std::optional<std::string> oldest;
  const std::string prefix = prefix_of(Space::WaitingSignal, entity);
  for (std::string from; const auto first = step.records.table().first(prefix, from);) {
    const std::string_view queue = without_sequence(first->key);
    const std::string method(queue.substr(prefix.size(), queue.size() - prefix.size() - 1));
    if ((!wait || wait->may_end_with({Event::Cause::Send, entity, method})) &&
        (!oldest || sequence_in(first->key) < sequence_in(*oldest)))
      oldest = first->key;
    from = after_prefix(std::string(queue));
  }
  return oldest;
}

bool has_waiting_signal(const ShardStep& step, const EntityId& entity) {
  return step.records.first(prefix_of(Space::WaitingSignal, entity)).has_value();
}

/// Returns false if the signal has found no room.
bool admit(ShardStep& step, const std::optional<std::string>& key) {
  return key && step.retry(*key, step.records.get<Parked>(*key).value());
}

}  // namespace

bool has_earlier_signal(const ShardStep& step, const EntityId& entity, const OpenWait* wait,
                        std::uint64_t arrival) {
  const auto oldest = oldest_signal(step, entity, wait);
  return oldest && sequence_in(*oldest) < arrival;
}

bool follows_waiting_signal(const ShardStep& step, const Event& event, std::uint64_t arrival) {
  if (!has_waiting_signal(step, event.entity) || !is_signal(step.host.application->schema(), event))
    return false;
  const OpenWait wait = step.wait_of(event.entity);
  // A caller would be refused, although a finished workflow has a reply for it.
  if (wait.has_ended() && (event.has_caller() || event.reply_to)) return false;
  return has_earlier_signal(step, event.entity, wait.may_end_with(event) ? &wait : nullptr,
                            arrival);
}

void schedule_admission(ShardStep& step, const EntityId& entity) {
  if (!has_waiting_signal(step, entity)) return;
  if (const std::string key = timer_key(entity, kAdmitMethod, "[]"); !step.records.first(key))
    step.set_timer(key, {});
}

void admit_signals(ShardStep& step, const EntityId& entity) {
  while (!step.is_exhausted())
    if (!admit_awaited_signal(step, entity) && !admit(step, oldest_signal(step, entity, nullptr)))
      return step.remove_timer(timer_key(entity, kAdmitMethod, "[]"));
}

bool admit_awaited_signal(ShardStep& step, const EntityId& entity) {
  if (!has_waiting_signal(step, entity)) return false;
  const OpenWait wait = step.wait_of(entity);
  return admit(step, oldest_signal(step, entity, &wait));
}

}  // namespace ovid::entities
