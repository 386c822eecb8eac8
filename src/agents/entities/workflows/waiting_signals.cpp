#include "agents/entities/workflows/waiting_signals.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// The oldest waiting signal of one method.
struct SignalHead {
  std::string member;
  std::string key;
  std::uint64_t arrival;
};

std::vector<SignalHead> signal_heads(const ShardStep& step, const EntityId& entity) {
  std::vector<SignalHead> heads;
  const std::string prefix = prefix_of(Space::WaitingSignal, entity);
  for (auto first = step.records.first(prefix); first;) {
    const std::string queue(without_sequence(first->key));
    heads.push_back({"@" + queue.substr(prefix.size(), queue.size() - prefix.size() - 1),
                     std::string(first->key), sequence_in(first->key)});
    first = step.records.table().first(prefix, after_prefix(queue));
  }
  std::ranges::sort(heads, {}, &SignalHead::arrival);
  return heads;
}

Retried admit_signal(ShardStep& step, const SignalHead& head) {
  return step.retry(head.key, step.records.get<Parked>(head.key).value());
}

}  // namespace

bool has_waiting_signal(const ShardStep& step, const EntityId& entity) {
  return step.records.first(prefix_of(Space::WaitingSignal, entity)).has_value();
}

bool has_earlier_signal(const ShardStep& step, const EntityId& entity,
                        std::span<const std::string> members, std::uint64_t arrival) {
  return std::ranges::any_of(signal_heads(step, entity), [&](const SignalHead& head) {
    return head.arrival < arrival && std::ranges::count(members, head.member) > 0;
  });
}

bool has_later_signal_of_sender(const ShardStep& step, const Message& send, std::uint64_t arrival) {
  bool is_found = false;
  for (const SignalHead& head : signal_heads(step, send.event.entity)) {
    const std::string queue(without_sequence(head.key));
    step.records.table().scan(queue, with_sequence(queue, arrival), [&](table::Table::Entry entry) {
      is_found |= cluster::decode_stored<Parked>(entry.value).message.from == send.from;
      return !is_found;
    });
  }
  return is_found;
}

std::set<std::string> waiting_members(const ShardStep& step, const EntityId& entity,
                                      std::uint64_t except) {
  std::set<std::string> members;
  for (const auto& [member, key, arrival] : signal_heads(step, entity))
    if (arrival != except || step.records.table().first(without_sequence(key), key + '\0'))
      members.insert(member);
  return members;
}

bool passes_awaited_signal(const ShardStep& step, const Event& event) {
  if (!has_waiting_signal(step, event.entity)) return false;
  const OpenWait wait = step.wait_of(event.entity);
  return wait.may_end_with(event) && !follows_waiting_signal(step, event, kJustArrived) &&
         has_earlier_signal(step, event.entity, wait.members(), kJustArrived);
}

bool follows_waiting_signal(const ShardStep& step, const Event& event, std::uint64_t arrival) {
  if (!has_waiting_signal(step, event.entity) || !is_signal(step.host.application->schema(), event))
    return false;
  const OpenWait wait = step.wait_of(event.entity);
  // A caller would be refused, although a finished workflow has a reply for it.
  if (wait.has_ended() && (event.has_caller() || event.reply_to)) return false;
  const auto own = std::ranges::find(wait.members(), member_of(event));
  if (own == wait.members().end())
    return signal_heads(step, event.entity).front().arrival < arrival;
  return has_earlier_signal(step, event.entity, {wait.members().begin(), own + 1}, arrival);
}

void schedule_admission(ShardStep& step, const EntityId& entity) {
  if (!has_waiting_signal(step, entity)) return;
  if (const std::string key = timer_key(entity, kAdmitMethod, "[]"); !step.records.first(key))
    step.set_timer(key, {});
}

void admit_signals(ShardStep& step, const EntityId& entity) {
  const std::string timer = timer_key(entity, kAdmitMethod, "[]");
  while (!step.is_exhausted()) {
    Retried retried = admit_awaited_signal(step, entity);
    if (retried == Retried::Stayed && !step.is_interrupted() && has_waiting_signal(step, entity))
      retried = admit_signal(step, signal_heads(step, entity).front());
    if (retried == Retried::NoRoom) return step.postpone_timer(timer);
    if (retried == Retried::Stayed && !step.is_interrupted()) return step.remove_timer(timer);
  }
}

Retried admit_awaited_signal(ShardStep& step, const EntityId& entity) {
  const std::vector<SignalHead> heads = signal_heads(step, entity);
  if (heads.empty()) return Retried::Stayed;
  const OpenWait wait = step.wait_of(entity);
  for (const std::string& member : wait.members())
    if (const auto head = std::ranges::find(heads, member, &SignalHead::member);
        head != heads.end())
      return admit_signal(step, *head);
  return Retried::Stayed;
}

}  // namespace ovid::entities
