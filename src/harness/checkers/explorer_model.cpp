#include "harness/checkers/explorer_model.hpp"

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::harness {
namespace {

using StateItem = entities::ApplicationState::Item;
using ItemKind = entities::ApplicationState::Kind;
using PartitionSet = std::bitset<entities::kPartitions>;

/// A parked result has no item, because the explorer ends a task and runs its handler in one step.
void add_items(const EntityPartition& partition, std::vector<StateItem>& items) {
  for (const auto& [entity, state] : partition.states)
    items.push_back(StateItem::of(entity, state));
  for (const auto& [sequence, task] : partition.tasks) {
    const entities::Task& started = task.open.task;
    items.push_back({.kind = ItemKind::Task,
                     .entity = task.open.entity,
                     .name = started.name,
                     .json = started.arguments,
                     .then = task.progress.is_orphan ? std::nullopt : started.then,
                     .otherwise = task.progress.is_orphan ? std::nullopt : started.otherwise,
                     .sequence = sequence});
  }
  for (const auto& [event, timer] : partition.timers)
    if (event.method != entities::kForgetMethod)
      items.push_back({ItemKind::Timer, event.entity, event.method, event.arguments});
}

bool is_in(const PartitionSet& partitions, const entities::EntityId& entity) {
  return partitions[entities::partition_of(entity.key)];
}

std::optional<entities::Continuation> continuation_of(const entities::Event& send) {
  if (!send.reply_to) return std::nullopt;
  return entities::Continuation{entities::kReplyMethod, send.reply_to->context};
}

/// Adds the sends from and to these partitions.
void add_sends(const EntityModel& model, const PartitionSet& partitions,
               std::vector<StateItem>& items) {
  for (const auto& [pair, queue] : model.queues()) {
    if (!is_in(partitions, pair.first) && !is_in(partitions, pair.second)) continue;
    for (const EntityPartition::Message& each : queue)
      items.push_back({.kind = ItemKind::Message,
                       .entity = pair.second,
                       .name = each.message.event.method,
                       .json = each.message.event.arguments,
                       .sender = pair.first,
                       .then = continuation_of(each.message.event),
                       .sequence = each.message.sequence});
  }
}

std::string item_text(const StateItem* item) {
  constexpr std::size_t kJsonShownBytesMax = 300;
  if (!item) return "nothing more";
  const std::string json = base::truncated(item->json, kJsonShownBytesMax);
  const std::string entity = text_of(item->entity);
  if (item->kind == ItemKind::Entity)
    return fmt::format("the state {} of {}, from version {}", json, entity, item->version);
  if (item->kind == ItemKind::Message)
    return fmt::format("the send {}{} from {} to {}", item->name, json, text_of(item->sender),
                       entity);
  return fmt::format("the {} {}{} of {}{}", item->kind == ItemKind::Task ? "task" : "timer",
                     item->name, json, entity,
                     item->then || item->otherwise ? ", with a continuation" : "");
}

bool is_equal_but_for_tables(const StateItem& explored, const StateItem& hosted) {
  if (explored.revision == hosted.revision && explored.runs == hosted.runs)
    return StateItem::fields(explored) == StateItem::fields(hosted);
  StateItem aligned = hosted;
  aligned.revision = explored.revision;
  aligned.runs = explored.runs;  // The host has names in place of these numbers.
  return is_equal_but_for_tables(explored, aligned);
}

void require_equal(const StateItem* explored, const StateItem* hosted) {
  if (explored && hosted && is_equal_but_for_tables(*explored, *hosted)) {
    if (sample_of(explored->tables) == sample_of(hosted->tables)) return;
    throw EntityModel::Violation("the explorer disagrees with the host about the tables of " +
                                 text_of(hosted->entity));
  }
  throw EntityModel::Violation(
      fmt::format("the explorer disagrees with the host: it has {}, where the host has {}",
                  item_text(explored), item_text(hosted)));
}

}  // namespace

void ExplorerModel::follow(const EntityModel::Step& step, const EntityModel& model) {
  PartitionSet touched;
  std::vector<StateItem> items;
  for (const entities::Observation& seen : step.observations) {
    state_.apply(seen, step.version);
    // A task ends, and a send is dropped, in the partition that has started it.
    const bool has_run = seen.kind == entities::Observation::Kind::Handled;
    const entities::Partition partition =
        entities::partition_of(has_run ? seen.message.event.entity.key : seen.message.from.key);
    if (!touched[partition]) add_items(read_partition(step.table, partition), items);
    touched.set(partition);
  }
  if (touched.none()) return;
  add_sends(model, touched, items);
  const entities::ApplicationState host(std::move(items));
  const entities::ApplicationState::Items hosted = host.items();
  auto next = hosted.begin();
  for (const auto& each : state_.items()) {
    if (each->kind == ItemKind::Call) break;  // A host does not keep its calls.
    if (is_in(touched, each->entity) ||
        (each->kind == ItemKind::Message && is_in(touched, each->sender)))
      require_equal(each.get(), next == hosted.end() ? nullptr : (next++)->get());
  }
  if (next != hosted.end()) require_equal(nullptr, next->get());
}

void ExplorerModel::restore(const EntityModel& model) {
  std::vector<StateItem> items;
  for (const auto& [number, partition] : model.partitions()) add_items(partition, items);
  add_sends(model, PartitionSet().set(), items);
  state_ = entities::ApplicationState(std::move(items));
}

}  // namespace ovid::harness
