#include "entities/check/application_state.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "entities/call.hpp"
#include "entities/json_parts.hpp"
#include "entities/workflow_text.hpp"

namespace ovid::entities {
namespace {

/// As for agents, a timer without a delay must not stop the clock.
constexpr base::Duration kEntityDelayMin = std::chrono::milliseconds(1);

bool precedes(const ApplicationState::Item& one, const ApplicationState::Item& other) {
  using Kind = ApplicationState::Kind;
  if (one.kind != Kind::Message && one.kind != Kind::Call)
    return ApplicationState::Item::fields(one) < ApplicationState::Item::fields(other);
  return std::tie(one.kind, one.entity, one.sender) <
         std::tie(other.kind, other.entity, other.sender);
}

}  // namespace

bool Reading::covers(const ApplicationState::Item& item) const {
  return item.kind == kind && !is_hidden(item.name) && (type.empty() || item.entity.type == type) &&
         (method.empty() || item.name == method) &&
         (!is_refused || *is_refused == (parse_reply(item.reply).value().status != Status::Ok));
}

bool share_queue(const ApplicationState::Item& one, const ApplicationState::Item& other) {
  return one.kind == ApplicationState::Kind::Message && other.kind == one.kind &&
         one.entity == other.entity && one.sender == other.sender;
}

Event ApplicationState::Item::event() const {
  if (kind == Kind::Timer) return {Event::Cause::Timer, entity, name, json};
  return Send{entity, name, json, then ? then->context : ""}.event(sender);
}

ApplicationState::Item ApplicationState::Item::of(EntityId entity, StoredState state) {
  return {.entity = std::move(entity),
          .json = std::move(state.json),
          .version = state.version,
          .revision = state.revision,
          .tables = std::move(state.tables)};
}

ApplicationState::ApplicationState(std::vector<Item> items) {
  for (Item& each : items) add(std::move(each));
}

ApplicationState ApplicationState::sharing(std::vector<std::shared_ptr<const Item>> items) {
  ApplicationState state;
  state.items_ = std::move(items);
  std::ranges::stable_sort(
      state.items_, [](const auto& one, const auto& other) { return precedes(*one, *other); });
  return state;
}

void ApplicationState::add(Item item) {
  const auto at = std::upper_bound(
      items_.begin(), items_.end(), item,
      [](const Item& added, const auto& other) { return precedes(added, *other); });
  items_.insert(at, std::make_shared<const Item>(std::move(item)));
}

void ApplicationState::remove_first(const auto& matches) {
  const auto end = items_.end() - std::ssize(items(Kind::Call));
  const auto found =
      std::find_if(items_.begin(), end, [&](const auto& each) { return matches(*each); });
  if (found != end) items_.erase(found);
}

void ApplicationState::remove(const Item& item) {
  remove_first([&](const Item& each) { return &each == &item; });
}

void ApplicationState::mark(std::shared_ptr<const Item>& signal, bool lacks_room) {
  const auto marked = std::make_shared<Item>(*signal);
  marked->lacks_room = lacks_room;
  marked->number = 0;
  signal = marked;
}

void ApplicationState::hold(const Item& signal) {
  for (auto& each : items_)
    if (each.get() == &signal) return mark(each, true);
}

void ApplicationState::remove_timer(const EntityId& entity, const std::string& method,
                                    const std::string& arguments) {
  remove_first([&](const Item& each) {
    return each.kind == Kind::Timer && each.entity == entity && each.name == method &&
           each.json == arguments;
  });
}

void ApplicationState::apply(const Observation& observation, std::uint32_t version) {
  using Cause = Event::Cause;
  using End = Outcome::End;
  const Message& message = observation.message;
  const Event& event = message.event;
  const Outcome& outcome = observation.outcome;
  const bool has_run = observation.kind == Observation::Kind::Handled;
  if (has_run && event.cause == Cause::Call && outcome.is_answer())
    add({.kind = Kind::Call,
         .entity = event.entity,
         .name = event.method,
         .json = event.arguments,
         .reply = text_of(reply_after(outcome)),
         .idempotency_key = observation.idempotency_key});
  if (has_run && (outcome.end != End::Returned || event.cause == Cause::Query)) return;

  if (event.cause == Cause::Timer)
    remove_timer(event.entity, event.method, event.arguments);
  else if (!has_run || event.cause == Cause::Send)
    remove_first([&](const Item& each) {
      return each.sequence == message.sequence &&
             ((each.kind == Kind::Message && each.sender == message.from) ||
              (each.kind == Kind::Task && each.entity == message.from));
    });
  if (!has_run) return;
  add_effects(observation);
  if (outcome.keeps_state) return;
  for (auto& each : items_)
    if (each->lacks_room && each->entity == event.entity) mark(each, false);
  if (outcome.deletes) return remove_entity(event.entity);
  const Item* const before = state_of(event.entity);
  const StoredState old = before ? before->stored_state() : StoredState{};
  StoredState after = state_after(old, outcome, version);
  if (before && old == after) return;
  if (before) remove(*before);
  add(Item::of(event.entity, std::move(after)));
}

void ApplicationState::apply(std::span<const OutsideCall> calls) {
  for (const OutsideCall& call : calls) {
    remove_first(
        [&](const Item& each) { return each.kind == Kind::Fake && each.entity.type == call.fake; });
    add({.kind = Kind::Fake, .entity = {call.fake, {}}, .json = call.state});
  }
}

void ApplicationState::add_effects(const Observation& handled) {
  const EntityId& own = handled.message.event.entity;
  for (const TaskCancellation& cancelled : handled.outcome.cancellations)
    std::erase_if(items_, [&](const auto& each) {
      return each->kind == Kind::Task && each->entity == own && each->name == cancelled.name &&
             sorted_json(each->json) == sorted_json(cancelled.arguments);
    });
  std::uint64_t sequence = handled.first_sequence;
  for (const auto& [to, method, arguments, context] : handled.outcome.sends)
    add({.kind = Kind::Message,
         .entity = to,
         .name = method,
         .json = arguments,
         .sender = own,
         .then =
             context.empty() ? std::nullopt : std::optional(Continuation{kReplyMethod, context}),
         .sequence = sequence++});
  for (const auto& [name, arguments, then, otherwise] : handled.outcome.tasks)
    add({.kind = Kind::Task,
         .entity = own,
         .name = name,
         .json = arguments,
         .then = then,
         .otherwise = otherwise,
         .sequence = sequence++});
  for (const auto& [method, arguments, delay] : handled.outcome.timers) {
    remove_timer(own, method, arguments);
    if (!delay || method == kForgetMethod) continue;
    add({.kind = Kind::Timer,
         .entity = own,
         .name = method,
         .json = arguments,
         .sequence = sequence++,
         .due = handled.now.value_or(base::Duration()) + std::max(*delay, kEntityDelayMin)});
  }
}

void ApplicationState::remove_entity(const EntityId& entity) {
  std::vector<Item> orphans;
  for (const auto& task : items(Kind::Task))
    if (task->entity == entity)
      orphans.push_back({.kind = Kind::Task,
                         .entity = entity,
                         .name = task->name,
                         .json = task->json,
                         .count = task->count,
                         .ordinal = task->ordinal,
                         .sequence = task->sequence});
  std::erase_if(items_, [&](const auto& each) {
    return (each->kind == Kind::Entity || each->kind == Kind::Task || each->kind == Kind::Timer) &&
           each->entity == entity;
  });
  for (Item& each : orphans) add(std::move(each));
}

ApplicationState::Items ApplicationState::items(Kind kind) const {
  const auto kind_of = [](const auto& each) { return each->kind; };
  return {std::ranges::lower_bound(items_, kind, {}, kind_of),
          std::ranges::upper_bound(items_, kind, {}, kind_of)};
}

const ApplicationState::Item* ApplicationState::state_of(const EntityId& entity) const {
  const Items states = items(Kind::Entity);
  const auto found =
      std::ranges::partition_point(states, [&](const auto& each) { return each->entity < entity; });
  return found != states.end() && (*found)->entity == entity ? found->get() : nullptr;
}

FakeStates ApplicationState::fake_states() const {
  FakeStates states;
  for (const auto& each : items(Kind::Fake)) states.emplace(each->entity.type, each->json);
  return states;
}

std::uint32_t ApplicationState::longest_queue() const {
  const Items messages = items(Kind::Message);
  std::uint32_t longest = 0;
  for (std::uint32_t i = 0, length = 0; i < messages.size(); ++i) {
    length = i > 0 && share_queue(*messages[i - 1], *messages[i]) ? length + 1 : 1;
    longest = std::max(longest, length);
  }
  return longest;
}

}  // namespace ovid::entities
