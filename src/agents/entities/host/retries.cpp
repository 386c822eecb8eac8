#include "agents/entities/host/retries.hpp"

#include <bitset>
#include <set>
#include <string>
#include <utility>

#include "agents/entities/host/decisions.hpp"
#include "agents/entities/workflows/event_order.hpp"
#include "agents/entities/workflows/waiting_signals.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {
namespace {

constexpr int kParkedVisitsPerStep = 4096;

/// Applies the outcome of the stored event with this key. Returns false if there is no room.
bool apply_stored(ShardStep& step, const std::string& key, const Message& message,
                  const Outcome& outcome) {
  ShardRecords& records = step.records();
  // A timeout is parked whatever the limits say, so its record must not pay for growth. A workflow
  // that loops would otherwise grow without a bound.
  const auto timeout =
      message.event.method == kTimeoutMethod ? records.get<Parked>(key) : std::nullopt;
  if (timeout) records.erase(key);
  const auto limit = step.admit({}, [&] {
    records.erase(key);
    step.apply(message, outcome);
  });
  if (limit && timeout) records.put(key, *timeout);
  return !limit;
}

/// Returns the prefix of the events that are tried in the order of their arrivals with this one.
/// Only the queues of a workflow can wait for each other.
std::string ordered_with(const ShardRecords& records, std::string_view key) {
  const EntityId entity = entity_in(key);
  const Schema::Type* const type = records.schema().stored_type(entity.type);
  return type && type->is_workflow ? prefix_of(Space::Parked, entity)
                                   : std::string(without_sequence(key));
}

/// Tries the events with this prefix. Returns false if the step has to end first.
bool retry_in_order(ShardStep& step, const std::string& prefix, int& visits_left) {
  ShardRecords& records = step.records();
  std::set<std::pair<std::uint64_t, std::string>> heads;  // of the queues, by their arrivals
  for (std::string from; const auto head = records.table().first(prefix, from);) {
    if (sequence_in(head->key) >= records.agenda().search.arrival)
      heads.emplace(sequence_in(head->key), head->key);
    from = after_prefix(std::string(without_sequence(head->key)));
  }
  while (!heads.empty()) {
    if (visits_left-- <= 0 || step.is_exhausted()) return false;
    const auto [arrival, key] = heads.extract(heads.begin()).value();
    // An earlier event may have removed a timeout or a result.
    if (const auto parked = records.get<Parked>(key); parked && may_retry(records, *parked)) {
      retry_event(step, key);
      if (step.is_interrupted()) return false;
      if (records.access().is_overdue()) visits_left = 0;
    }
    records.agenda().search.arrival = arrival + 1;
    if (const auto next = records.first(without_sequence(key)); next && next->key != key)
      heads.emplace(sequence_in(next->key), next->key);
  }
  return true;
}

}  // namespace

Retried retry_event(ShardStep& step, const std::string& key) {
  ShardRecords& records = step.records();
  Parked parked = records.get<Parked>(key).value();
  const Message& message = parked.message;
  const std::uint64_t arrival = sequence_in(key);
  const std::string parked_key = with_sequence(queue_of(message), arrival);
  const bool was_waiting = key != parked_key;
  const auto keep_parked = [&] {
    if (was_waiting) records.erase(key);
    records.put_parked(parked_key, parked);
  };
  if (follows_parked_send(records, message, arrival)) {
    keep_parked();
    return Retried::Moved;
  }
  std::optional<Outcome> outcome = step.run(message, arrival);
  if (!outcome) return Retried::Stayed;
  switch (decide_disposition(records, *outcome)) {
    case Disposition::WaitForRoom:
      if (was_waiting) return Retried::Stayed;
      records.erase(key);
      records.put_waiting_signal(message, arrival);
      return Retried::Moved;
    case Disposition::Apply:
      if (apply_stored(step, key, message, *outcome)) {
        records.count_state(was_waiting ? "waiting signal admitted" : "parked event succeeded");
        if (!was_waiting) step.renew_expected_calls(message.event.entity);
        return Retried::Ran;
      }
      if (was_waiting) return Retried::NoRoom;
      outcome = no_room();
      break;
    case Disposition::Park:
      break;
  }
  const bool is_news = !is_transient(*outcome) || parked.code != Parked::kNotRun;
  if (outcome->end == Outcome::End::Refused && !parked.is_refused.value())
    step.renew_expected_calls(message.event.entity);
  records.record_failure(parked, *outcome);
  if (is_news) {
    step.output().report_failure(message, *outcome);
    keep_parked();
  }
  return was_waiting ? Retried::Moved : Retried::Stayed;
}

void admit_signals(ShardStep& step, const EntityId& workflow) {
  ShardRecords& records = step.records();
  const std::string timer = timer_key(workflow, kAdmitMethod, "[]");
  while (!step.is_exhausted()) {
    const auto awaited = awaited_signal(records, workflow);
    Retried retried = awaited ? retry_event(step, *awaited) : Retried::Stayed;
    if (retried == Retried::Stayed && !step.is_interrupted() &&
        has_waiting_signal(records, workflow))
      retried = retry_event(step, signal_heads(records, workflow).front().key);
    if (retried == Retried::NoRoom) return records.postpone_timer(timer);
    if (retried == Retried::Stayed && !step.is_interrupted()) return records.remove_timer(timer);
  }
}

base::Duration retry_parked(ShardStep& step) {
  ShardRecords& records = step.records();
  ParkedSearch& search = records.agenda().search;
  const std::string space = prefix_of(Space::Parked);
  if (!records.table().first(space)) return kNoDeadline;
  std::bitset<kPartitions> served;
  bool awaits_move = false;
  for (std::size_t each = 0; each < kPartitions; ++each) {
    const auto partition = static_cast<Partition>(each);
    served[each] = records.serves(partition);
    awaits_move |= !served[each] && records.table().first(prefix_of(Space::Parked, partition));
  }
  if (std::exchange(search.partitions, served) != served) search.from = space;
  if (!search.from && search.repeats_at && records.ask_time().elapsed >= *search.repeats_at) {
    search.repeats_at.reset();
    search.from = space;
  }
  for (int visits_left = kParkedVisitsPerStep; search.from;) {
    const auto entry = records.table().first(space, *search.from);
    if (!entry) break;
    const Partition partition = partition_in(entry->key);
    const std::string prefix =
        served[partition] ? ordered_with(records, entry->key) : prefix_of(Space::Parked, partition);
    if (std::exchange(search.from, prefix) != prefix) search.arrival = 0;
    if (served[partition] && !retry_in_order(step, prefix, visits_left)) return {};
    search.from = after_prefix(prefix);
    search.arrival = 0;
  }
  search.from.reset();
  return awaits_move ? kMovePollInterval : kSleepMax;
}

}  // namespace ovid::entities
