#include "agents/entities/host/parked_search.hpp"

#include <set>
#include <string>
#include <utility>

#include "agents/entities/workflows/workflow_steps.hpp"

namespace ovid::entities {
namespace {

constexpr int kParkedVisitsPerStep = 4096;

/// Returns the prefix of the events that are tried in the order of their arrivals with this one.
/// Only the queues of a workflow can wait for each other.
std::string ordered_with(const ShardStep& step, std::string_view key) {
  const EntityId entity = entity_in(key);
  const Schema::Type* const type = step.host.application->schema().stored_type(entity.type);
  return type && type->is_workflow ? prefix_of(Space::Parked, entity)
                                   : std::string(without_sequence(key));
}

/// Tries the events with this prefix. Returns false if the step has to end first.
bool retry_in_order(ShardStep& step, const std::string& prefix, int& visits_left) {
  std::set<std::pair<std::uint64_t, std::string>> heads;  // of the queues, by their arrivals
  for (std::string from; const auto head = step.records.table().first(prefix, from);) {
    if (sequence_in(head->key) >= step.search.arrival)
      heads.emplace(sequence_in(head->key), head->key);
    from = after_prefix(std::string(without_sequence(head->key)));
  }
  while (!heads.empty()) {
    if (visits_left-- <= 0 || step.is_exhausted()) return false;
    const auto [arrival, key] = heads.extract(heads.begin()).value();
    // An earlier event may have removed a timeout or a result.
    if (auto parked = step.records.get<Parked>(key);
        parked && parked->code != step.host.code &&
        !forgets_too_early(step, parked->message.event)) {
      step.retry(key, *std::move(parked));
      if (step.is_interrupted()) return false;
      if (step.access.is_overdue()) visits_left = 0;
    }
    step.search.arrival = arrival + 1;
    if (const auto next = step.records.first(without_sequence(key)); next && next->key != key)
      heads.emplace(sequence_in(next->key), next->key);
  }
  return true;
}

}  // namespace

base::Duration retry_parked(ShardStep& step) {
  ParkedSearch& search = step.search;
  const std::string space = prefix_of(Space::Parked);
  if (!step.records.table().first(space)) return base::Duration::max();
  std::bitset<kPartitions> served;
  bool awaits_move = false;
  for (std::size_t each = 0; each < kPartitions; ++each) {
    const auto partition = static_cast<Partition>(each);
    served[each] = step.serves(partition);
    awaits_move |= !served[each] && step.records.table().first(prefix_of(Space::Parked, partition));
  }
  if (std::exchange(search.partitions, served) != served) search.from = space;
  if (!search.from && search.repeats_at && step.records.ask_time().elapsed >= *search.repeats_at) {
    search.repeats_at.reset();
    search.from = space;
  }
  for (int visits_left = kParkedVisitsPerStep; search.from;) {
    const auto entry = step.records.table().first(space, *search.from);
    if (!entry) break;
    const Partition partition = partition_in(entry->key);
    const std::string prefix =
        served[partition] ? ordered_with(step, entry->key) : prefix_of(Space::Parked, partition);
    if (std::exchange(search.from, prefix) != prefix) search.arrival = 0;
    if (served[partition] && !retry_in_order(step, prefix, visits_left)) return {};
    search.from = after_prefix(prefix);
    search.arrival = 0;
  }
  search.from.reset();
  return awaits_move ? kMovePollInterval : kSleepMax;
}

}  // namespace ovid::entities
