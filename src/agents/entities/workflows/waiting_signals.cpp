#include "agents/entities/workflows/waiting_signals.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {

std::vector<SignalHead> signal_heads(const ShardRecords& records, const EntityId& entity) {
  std::vector<SignalHead> heads;
  const std::string prefix = prefix_of(Space::WaitingSignal, entity);
  for (auto first = records.first(prefix); first;) {
    const std::string queue(without_sequence(first->key));
    heads.push_back({"@" + queue.substr(prefix.size(), queue.size() - prefix.size() - 1),
                     std::string(first->key), sequence_in(first->key)});
    first = records.table().first(prefix, after_prefix(queue));
  }
  std::ranges::sort(heads, {}, &SignalHead::arrival);
  return heads;
}

bool has_waiting_signal(const ShardRecords& records, const EntityId& entity) {
  return records.first(prefix_of(Space::WaitingSignal, entity)).has_value();
}

bool has_earlier_signal(const ShardRecords& records, const EntityId& entity,
                        std::span<const std::string> members, std::uint64_t arrival) {
  return std::ranges::any_of(signal_heads(records, entity), [&](const SignalHead& head) {
    return head.arrival < arrival && std::ranges::count(members, head.member) > 0;
  });
}

bool has_later_signal_of_sender(const ShardRecords& records, const Message& send,
                                std::uint64_t arrival) {
  bool is_found = false;
  for (const SignalHead& head : signal_heads(records, send.event.entity)) {
    const std::string queue(without_sequence(head.key));
    records.table().scan(queue, with_sequence(queue, arrival), [&](table::Table::Entry entry) {
      is_found |= cluster::decode_stored<Parked>(entry.value).message.from == send.from;
      return !is_found;
    });
  }
  return is_found;
}

std::set<std::string> waiting_members(const ShardRecords& records, const EntityId& entity,
                                      std::uint64_t except) {
  std::set<std::string> members;
  for (const auto& [member, key, arrival] : signal_heads(records, entity))
    if (arrival != except || records.table().first(without_sequence(key), key + '\0'))
      members.insert(member);
  return members;
}

void schedule_admission(ShardRecords& records, const EntityId& entity) {
  if (!has_waiting_signal(records, entity)) return;
  if (const std::string key = timer_key(entity, kAdmitMethod, "[]"); !records.first(key))
    records.set_timer(key, {});
}

}  // namespace ovid::entities
