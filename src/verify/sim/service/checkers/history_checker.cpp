#include "verify/sim/service/checkers/history_checker.hpp"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/transaction.hpp"

namespace ovid::service_sim {
namespace {

using entities::Space;

bool is_in_space(std::string_view key, Space space) {
  return static_cast<Space>(table::space_of(key)) == space;
}

std::size_t bytes_of_histories(const table::Table& table) {
  std::size_t sum = 0;
  for (const Space space : {Space::Timeline, Space::History, Space::HistoryIndex})
    sum += usage_of(table, space).bytes;
  return sum;
}

entities::StoredState state_or_default(const table::Table& table,
                                       const entities::EntityId& entity) {
  return entities::read_record<entities::StoredState>(table, prefix_of(Space::Entity, entity))
      .value_or(entities::StoredState{});
}

void check_history_lifetime(const table::Table& table, const entities::EntityId& workflow) {
  if (table.first(prefix_of(Space::Timeline, workflow)) && !state_or_default(table, workflow).wait)
    throw EntityViolation(text_of(workflow) + " has a timeline, but is not open");
  if (table.find(prefix_of(Space::History, workflow)) &&
      state_or_default(table, workflow).end.empty())
    throw EntityViolation(text_of(workflow) + " has a history, but is no finished workflow");
}

/// The index has one key for each history and each timeline, and so changes along with them.
void check_history_index(const EntityModel::Step& step) {
  int surplus = 0;
  for (const auto* keys : {&step.written, &step.erased})
    for (const std::string_view key : *keys) {
      const bool is_index = is_in_space(key, Space::HistoryIndex);
      if (!is_index && !is_in_space(key, Space::History) &&
          !(is_in_space(key, Space::Timeline) &&
            key == prefix_of(Space::Timeline, entities::entity_in(key))))
        continue;
      const int added = (step.table.find(key) ? 1 : 0) - (step.before.find(key) ? 1 : 0);
      surplus += is_index ? added : -added;
    }
  if (surplus != 0) throw EntityViolation("the index of histories differs from the histories");
}

void check_eviction(const table::Table& table, const cluster::SlotSet& served,
                    const entities::EntityId& evicted) {
  const auto priority_of = [](const entities::WorkflowEnd& end) {
    return std::pair(end.outcome != entities::WorkflowOutcome::Returned, end.unix_time);
  };
  const entities::WorkflowEnd end = state_or_default(table, evicted).end;
  table.scan(prefix_of(Space::History), {}, [&](table::Table::Entry record) {
    const std::uint16_t slot = table::slot_of(record.key);
    const entities::EntityId kept = entities::entity_in(record.key);
    if (cluster::covers(served, {slot, static_cast<std::uint16_t>(slot + 1)}) &&
        priority_of(state_or_default(table, kept).end) < priority_of(end))
      throw EntityViolation(fmt::format("the history of {} was evicted before that of {}",
                                        text_of(evicted), text_of(kept)));
    return true;
  });
}

void check_end_counts(const EntityModel::Step& step) {
  const auto sum_in = [](const table::Table& table, std::string_view key) {
    const auto counts = entities::read_record<entities::OutcomeCounts>(table, key);
    return counts ? std::reduce(counts->begin(), counts->end()) : 0;
  };
  std::uint64_t counted = 0;
  for (const std::string_view key : step.written)
    if (is_in_space(key, Space::EndCount))
      counted += sum_in(step.table, key) - sum_in(step.before, key);
  const auto ends = std::ranges::count_if(step.observations, [&](const auto& seen) {
    return seen.outcome.awaited == "" && step.level >= agent::kHistoryLevel;
  });
  if (std::cmp_not_equal(counted, ends))
    throw EntityViolation(fmt::format("a step has counted {} ends instead of {}", counted, ends));
}

}  // namespace

void check_histories(const EntityModel::Step& step, const cluster::SlotSet& served,
                     std::size_t budget) {
  if (step.level < agent::kHistoryLevel) budget = 0;
  if (const std::size_t bytes = bytes_of_histories(step.table);
      bytes > std::max(budget, bytes_of_histories(step.before)))
    throw EntityViolation(
        fmt::format("histories have grown to {} bytes, but their budget is {}", bytes, budget));
  for (const auto* keys : {&step.written, &step.erased})
    for (const std::string_view key : *keys)
      for (const Space space : {Space::Entity, Space::Timeline, Space::History})
        if (is_in_space(key, space)) check_history_lifetime(step.table, entities::entity_in(key));
  for (const std::string_view key : step.erased) {
    if (!is_in_space(key, Space::History)) continue;
    const entities::EntityId workflow = entities::entity_in(key);
    const std::string retention = timer_key(workflow, entities::kForgetMethod, "[]");
    const auto timer = entities::read_record<entities::StoredTimer>(step.before, retention);
    if (timer && timer->deadline <= time_of(step.table, entities::partition_in(key), step.elapsed))
      continue;
    if (std::ranges::none_of(step.observations, [&](const entities::Observation& seen) {
          return seen.message.event.entity == workflow;
        }))
      check_eviction(step.table, served, workflow);
  }
  check_history_index(step);
  check_end_counts(step);
}

}  // namespace ovid::service_sim
