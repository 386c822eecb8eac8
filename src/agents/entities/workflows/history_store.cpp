#include "agents/entities/workflows/history_store.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace ovid::entities {
namespace {

/// A history has to fit into a reply, together with its workflow.
constexpr std::size_t kHistoryBytesMax = kJsonBytesMax / 2;
/// Each step rewrites the latest marks, so their number is bounded.
constexpr std::size_t kMarksPerChunk = 12;
/// Finding the oldest history takes a search in each partition, so an eviction frees this much.
constexpr std::size_t kEvictedBytes = std::size_t{64} << 10;
constexpr base::Duration kEvictionInterval = std::chrono::milliseconds(5);

std::string eviction_prefix(Partition partition, HistoryRank rank) {
  return prefix_of(Space::HistoryIndex, partition) + static_cast<char>(rank);
}

std::string eviction_key(const EntityId& workflow, HistoryRank rank, base::Duration unix_time) {
  return index_key(Space::HistoryIndex, prefix_of(Space::History, workflow), unix_time)
      .insert(table::kPrefixBytes, 1, static_cast<char>(rank));
}

std::string eviction_key(const EntityId& workflow, const WorkflowEnd& end) {
  const bool has_result = end.outcome == WorkflowOutcome::Returned;
  return eviction_key(workflow, has_result ? HistoryRank::Successful : HistoryRank::Unsuccessful,
                      end.unix_time);
}

std::string eviction_key(const EntityId& workflow, const Timeline& timeline) {
  return eviction_key(workflow, HistoryRank::Open, timeline.created);
}

std::string timeline_chunk_key(const EntityId& workflow, std::uint64_t chunk) {
  return with_sequence(prefix_of(Space::Timeline, workflow), chunk);
}

/// Evicts the oldest histories of one rank in the served partitions, while `is_needed` holds.
template <typename Condition>
void evict_oldest(ShardRecords& records, HistoryRank rank, const Condition& is_needed) {
  if (!is_needed()) return;
  const table::Table before = records.table();
  std::map<std::string_view, std::string_view> oldest;  // the next key of each partition, by time
  const auto add_next = [&](Partition partition, const std::string& from) {
    if (const auto entry = before.first(eviction_prefix(partition, rank), from))
      oldest.emplace(entry->key.substr(table::kPrefixBytes), entry->key);
  };
  for (std::size_t each = 0; each < kPartitions; ++each)
    if (records.serves(static_cast<Partition>(each))) add_next(static_cast<Partition>(each), {});
  while (!oldest.empty() && is_needed()) {
    std::string index(oldest.extract(oldest.begin()).mapped());
    add_next(partition_in(index), index + '\0');
    records.erase(index);
    std::string key = indexed_key(Space::History, index.erase(table::kPrefixBytes, 1));
    if (rank == HistoryRank::Open) {
      records.count_state("timeline of an open workflow evicted");
      erase_timeline(records, entity_in(key));
    } else {
      records.count_state("history evicted");
      records.erase(std::move(key));
    }
  }
}

bool holds_moving_histories(const ShardRecords& records) {
  for (std::size_t each = 0; each < kPartitions; ++each)
    if (const auto partition = static_cast<Partition>(each); !records.serves(partition))
      for (const Space space : {Space::Timeline, Space::History})
        if (records.access().table().first(prefix_of(space, partition))) return true;
  return false;
}

}  // namespace

std::optional<Timeline> find_timeline(const Transaction& records, const EntityId& workflow) {
  return records.get<Timeline>(prefix_of(Space::Timeline, workflow));
}

std::vector<TimelineMark> marks_of(const Transaction& records, const EntityId& workflow,
                                   const Timeline& timeline) {
  std::vector<TimelineMark> all;
  for (std::uint64_t each = 0; each < timeline.chunks; ++each)
    if (auto chunk = records.get<std::vector<TimelineMark>>(timeline_chunk_key(workflow, each)))
      std::ranges::move(*chunk, std::back_inserter(all));
  std::ranges::copy(timeline.marks, std::back_inserter(all));
  return all;
}

void put_timeline(Transaction& records, const EntityId& workflow, Timeline timeline) {
  std::string key = prefix_of(Space::Timeline, workflow);
  if (!records.has(key)) records.add(eviction_key(workflow, timeline));
  if (timeline.marks.size() >= kMarksPerChunk)
    records.put(timeline_chunk_key(workflow, timeline.chunks++), std::exchange(timeline.marks, {}));
  records.put(std::move(key), timeline);
}

void erase_timeline(Transaction& records, const EntityId& workflow) {
  const auto timeline = find_timeline(records, workflow);
  if (!timeline) return;
  records.erase(prefix_of(Space::Timeline, workflow));
  records.erase(eviction_key(workflow, *timeline));
  for (std::uint64_t each = 0; each < timeline->chunks; ++each)
    records.erase(timeline_chunk_key(workflow, each));
}

void put_history(ShardRecords& records, const EntityId& workflow, const WorkflowEnd& end,
                 WorkflowHistory history) {
  const std::size_t bytes_max = std::min(kHistoryBytesMax, records.host().limits.histories / 2);
  std::string value = cluster::encode(history);
  if (value.size() > bytes_max) {
    history.abridge(bytes_max);
    value = cluster::encode(history);
  }
  if (value.size() > bytes_max) return;
  records.add(prefix_of(Space::History, workflow), std::move(value));
  records.add(eviction_key(workflow, end));
}

void erase_history(Transaction& records, const EntityId& workflow, const StoredState& state) {
  if (state.wait) erase_timeline(records, workflow);
  if (state.end.empty() || !records.has(prefix_of(Space::History, workflow))) return;
  records.erase(prefix_of(Space::History, workflow));
  records.erase(eviction_key(workflow, state.end));
}

base::Duration evict_histories(ShardRecords& records) {
  const std::size_t budget = records.host().limits.histories;
  const std::size_t before = history_bytes(records.access().table());
  const auto used = [&] { return history_bytes(records.table()); };
  // The first test saves a copy of the table. A record counts less than twice its written bytes.
  if (before + 2 * records.written_bytes() <= budget || used() <= budget) return kNoDeadline;
  // Histories that are moving cannot be evicted, and better ones must not give way in their place.
  const bool awaits_move = before > budget && holds_moving_histories(records);
  const std::size_t target = awaits_move ? before
                                         : std::max(budget - std::min(budget / 16, kEvictedBytes),
                                                    before - std::min(before, kEvictedBytes));
  const auto is_over = [&] { return used() > target; };
  evict_oldest(records, HistoryRank::Successful, is_over);
  // A burst of starts must not displace the failures, nor old failures the times of new workflows.
  evict_oldest(records, HistoryRank::Open, [&] {
    return is_over() && usage_of(records.table(), Space::Timeline).bytes > budget / 4;
  });
  if (used() <= budget) return kNoDeadline;
  evict_oldest(records, HistoryRank::Unsuccessful, is_over);
  evict_oldest(records, HistoryRank::Open, is_over);
  if (used() <= budget) return kNoDeadline;
  return awaits_move ? kMovePollInterval : kEvictionInterval;
}

void repair_histories(table::Table& table, Partition partition) {
  table.erase_range(prefix_of(Space::HistoryIndex, partition));
  const table::Table before = table;
  const auto state_of = [&](const EntityId& workflow) {
    return read_record<StoredState>(before, prefix_of(Space::Entity, workflow))
        .value_or(StoredState{});
  };
  before.scan(prefix_of(Space::History, partition), {}, [&](table::Table::Entry record) {
    const EntityId workflow = entity_in(record.key);
    if (const WorkflowEnd end = state_of(workflow).end; end.empty())
      table.put(record.key, std::nullopt);
    else
      table.put(eviction_key(workflow, end), "");
    return true;
  });
  before.scan(prefix_of(Space::Timeline, partition), {}, [&](table::Table::Entry record) {
    const EntityId workflow = entity_in(record.key);
    const auto timeline = read_record<Timeline>(before, prefix_of(Space::Timeline, workflow));
    if (timeline && state_of(workflow).wait &&
        record.key < timeline_chunk_key(workflow, timeline->chunks))
      table.put(eviction_key(workflow, *timeline), "");
    else
      table.put(record.key, std::nullopt);
    return true;
  });
}

}  // namespace ovid::entities
