#include "verify/sim/service/checkers/entity_partition.hpp"

#include <utility>

#include <fmt/format.h>

#include "agents/entities/trace.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::service_sim {
namespace {

using entities::Space;
using Cause = entities::Event::Cause;

template <typename Record, typename Visit>
void scan_records(const table::Table& table, entities::Partition partition, Space space,
                  const Visit& visit) {
  table.scan(prefix_of(space, partition), {}, [&](table::Table::Entry entry) {
    visit(entry.key, cluster::decode_stored<Record>(entry.value));
    return true;
  });
}

}  // namespace

std::string event_text(const entities::Event& event) {
  return text_of(event.entity) + " " + entities::invocation_text(event.method, event.arguments);
}

std::set<std::string> EntityPartition::facts() const {
  std::set<std::string> all;
  for (const auto& [entity, state] : states)
    all.insert(
        fmt::format("version {} gave {} the state {}", state.version, text_of(entity), state.json));
  for (const auto& [event, timer] : timers)
    all.insert(fmt::format("the timer {} is {}", event_text(event),
                           timer.is_parked ? "parked" : "pending"));
  for (const auto& [sequence, task] : tasks)
    all.insert(fmt::format(
        "{} {} for task {} ({} failures, {} crashes{}), {}", text_of(task.open.entity),
        task.progress.is_orphan ? "no longer waits" : "waits", sequence, task.progress.failures,
        task.progress.crashes, task.progress.is_unstorable ? ", unstorable" : "",
        cluster::encode(task.open.task)));
  for (const auto& [sequence, result] : results)
    all.insert(
        fmt::format("task {} has ended with {}", sequence, event_text(result.message.event)));
  return all;
}

EntityPartition read_partition(const table::Table& table, entities::Partition partition) {
  EntityPartition read;
  scan_records<entities::StoredState>(table, partition, Space::Entity, [&](auto key, auto state) {
    entities::EntityId entity = entities::entity_in(key);
    state.tables = tables_of(table, entity);
    read.states[std::move(entity)] = std::move(state);
  });
  scan_records<entities::StoredTimer>(table, partition, Space::Timer,
                                      [&](auto key, const auto& timer) {
                                        const entities::Event event = entities::timer_in(key);
                                        if (is_host_timer(event)) return;
                                        read.timers[event].deadline = timer.deadline;
                                        read.timers[event].date = timer.unix_time;
                                      });
  scan_records<entities::Outgoing>(table, partition, Space::Outbox, [&](auto key, auto outgoing) {
    const auto* open = std::get_if<entities::OpenTask>(&outgoing);
    if (!open) return;
    const std::uint64_t sequence = entities::sequence_in(key);
    const auto progress =
        entities::read_record<entities::TaskProgress>(table, task_key(open->entity, sequence));
    read.tasks[sequence] = {{}, {*open, progress.value_or(entities::TaskProgress{})}};
  });
  scan_records<entities::Parked>(
      table, partition, Space::Parked, [&](auto /*key*/, const auto& parked) {
        const entities::Message& message = parked.message;
        if (message.event.cause == Cause::Timer)
          read.timers[message.event] = {{}, base::Duration::min(), true};
        if (message.event.cause == Cause::Result)
          read.results[message.sequence] = {{}, message, false, parked.task};
      });
  return read;
}

void read_replies(const table::Table& table, entities::Partition partition, EntityPartition& into) {
  table.scan(prefix_of(Space::ReplyIndex, partition), {}, [&](table::Table::Entry index) {
    const std::string key = indexed_key(Space::Reply, index.key);
    if (const auto reply = entities::read_record<entities::RecordedReply>(table, key))
      into.replies[entities::compact_reply_key(key)] = {*reply, entities::deadline_in(index.key)};
    return true;
  });
  std::map<entities::GenerationId, base::Duration> deadlines;
  scan_records<entities::ReplyGeneration>(
      table, partition, Space::ReplyGeneration, [&](auto key, const auto& generation) {
        deadlines[entities::generation_in(key)] =
            entities::deadline_in(key) +
            (generation.is_closed ? base::Duration() : generation.lifetime);
      });
  table.scan(prefix_of(Space::CompactReply, partition), {}, [&](table::Table::Entry entry) {
    const auto compact = entities::CompactReply::decode(entry.value);
    if (const auto found = deadlines.find(compact.generation); found != deadlines.end())
      into.replies[std::string(entry.key)] = {compact.reply, found->second};
    return true;
  });
}

std::vector<entities::Message> read_sends(const table::Table& table, entities::Partition partition,
                                          Space space) {
  std::vector<entities::Message> sends;
  const auto add = [&](const entities::Message* message) {
    if (message && message->event.cause == Cause::Send) sends.push_back(*message);
  };
  if (space != Space::Outbox)
    scan_records<entities::Parked>(table, partition, space,
                                   [&](auto /*key*/, const auto& parked) { add(&parked.message); });
  else
    scan_records<entities::Outgoing>(table, partition, space, [&](auto /*key*/, auto outgoing) {
      add(std::get_if<entities::Message>(&outgoing));
    });
  return sends;
}

std::vector<entities::Tombstone> read_tombstones(const table::Table& table,
                                                 entities::Partition partition) {
  std::vector<entities::Tombstone> all;
  scan_records<entities::Tombstone>(
      table, partition, Space::Dropped,
      [&](auto /*key*/, auto tombstone) { all.push_back(tombstone); });
  return all;
}

std::map<entities::Partition, std::uint64_t> read_lanes(const table::Table& table,
                                                        entities::Partition partition,
                                                        Space space) {
  std::map<entities::Partition, std::uint64_t> counters;
  scan_records<std::uint64_t>(table, partition, space, [&](auto key, std::uint64_t number) {
    counters[static_cast<entities::Partition>(key.back())] = number;
  });
  return counters;
}

base::Duration time_of(const table::Table& table, entities::Partition partition,
                       base::Duration elapsed) {
  const auto header =
      entities::read_record<entities::PartitionHeader>(table, prefix_of(Space::Header, partition));
  return header ? elapsed + header->clock_offset : elapsed;
}

entities::ProvisionalDeadlines provisional_in(const table::Table& table,
                                              const entities::EntityId& entity) {
  using entities::ProvisionalDeadlines;
  return entities::read_record<ProvisionalDeadlines>(table, prefix_of(Space::Provisional, entity))
      .value_or(ProvisionalDeadlines{});
}

bool is_host_timer(const entities::Event& timer) {
  return timer.method == entities::kAdmitMethod || timer.method == entities::kExpectMethod;
}

bool has_expected_event(const table::Table& table, const entities::EntityId& workflow) {
  return table.first(prefix_of(Space::Timer, workflow) + entities::kExpectMethod).has_value();
}

std::optional<base::Duration> timeout_of(const table::Table& table,
                                         const entities::EntityId& workflow) {
  const auto timer = table.first(prefix_of(Space::Timer, workflow) + entities::kTimeoutMethod);
  if (!timer) return std::nullopt;
  return cluster::decode_stored<entities::StoredTimer>(timer->value).deadline;
}

}  // namespace ovid::service_sim
