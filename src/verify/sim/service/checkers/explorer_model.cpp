#include "verify/sim/service/checkers/explorer_model.hpp"

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::service_sim {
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

[[noreturn]] void report_overtaking(const std::string& later, const entities::Event& earlier) {
  throw EntityModel::Violation(fmt::format(
      "the timer {} has fired before {}, which was due earlier", later, event_text(earlier)));
}

}  // namespace

void ExplorerModel::follow_timers(const entities::Observation& seen, Overtaken& overtaken) {
  using entities::TimerOrder;
  const entities::Event& event = seen.message.event;
  const bool is_timer = event.cause == entities::Event::Cause::Timer;
  if (!is_timer && seen.outcome.timers.empty() && !seen.outcome.deletes) return;
  TimerOrder& order = orders_[event.entity];
  const TimerOrder::Id id = TimerOrder::id_of(event.method, event.arguments);
  if (seen.kind != entities::Observation::Kind::Handled ||
      seen.outcome.end != entities::Outcome::End::Returned) {
    if (is_timer) order.remove(id);
    return;
  }
  if (const StateItem* const workflow = state_.state_of(event.entity);
      event.method == entities::kForgetMethod && workflow && seen.now < workflow->due)
    throw EntityModel::Violation(text_of(event.entity) + " is forgotten before its retention ends");
  if (const auto later = overtaken.find({event.entity, id}); is_timer && later != overtaken.end())
    report_overtaking(later->second, event);
  for (const TimerOrder::Id earlier :
       is_timer ? order.earlier_than(id) : std::vector<TimerOrder::Id>())
    overtaken.try_emplace({event.entity, earlier}, event_text(event));
  for (const entities::TimerChange& each : seen.outcome.timers)
    overtaken.erase({event.entity, TimerOrder::id_of(each.method, each.arguments)});
  order.follow(event, seen.outcome, seen.now);
}

void ExplorerModel::check_timers(const EntityPartition& hosted, const Overtaken& overtaken) {
  for (const auto& [event, timer] : hosted.timers) {
    const auto order = orders_.find(event.entity);
    if (order == orders_.end()) continue;
    const auto id = entities::TimerOrder::id_of(event.method, event.arguments);
    if (timer.is_parked || order->second.deadline_of(id) != timer.deadline)
      order->second.remove(id);
    else if (const auto later = overtaken.find({event.entity, id}); later != overtaken.end())
      report_overtaking(later->second, event);
  }
}

void ExplorerModel::follow(const EntityModel::Step& step, const EntityModel& model) {
  PartitionSet touched;
  std::vector<StateItem> items;
  Overtaken overtaken;
  std::vector<EntityPartition> partitions;
  for (const entities::Observation& seen : step.observations) {
    follow_timers(seen, overtaken);
    state_.apply(seen, step.version_of(seen));
    // A task ends, and a send is dropped, in the partition that has started it.
    const bool has_run = seen.kind == entities::Observation::Kind::Handled;
    const entities::Partition partition =
        entities::partition_of(has_run ? seen.message.event.entity.key : seen.message.from.key);
    if (!touched[partition])
      add_items(partitions.emplace_back(read_partition(step.table, partition)), items);
    touched.set(partition);
  }
  // A timer that has to wait for capacity gets a new deadline in a step without an observation.
  for (const std::string_view key : step.written)
    if (static_cast<entities::Space>(table::space_of(key)) == entities::Space::Timer &&
        !touched[entities::partition_in(key)])
      partitions.push_back(read_partition(step.table, entities::partition_in(key)));
  for (const EntityPartition& each : partitions) check_timers(each, overtaken);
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
  orders_.clear();
}

}  // namespace ovid::service_sim
