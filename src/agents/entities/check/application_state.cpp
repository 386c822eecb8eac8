#include "agents/entities/check/application_state.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "agents/entities/call.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/text_hash.hpp"
#include "replication/cluster/layout/codec.hpp"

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

void ApplicationState::Runs::restart() {
  own = static_cast<std::uint32_t>(std::ranges::find(unanswered, 0U) - unanswered.begin());
}

void ApplicationState::Runs::count_call() {
  if (unanswered.size() <= own) unanswered.resize(own + 1);
  ++unanswered[own];
}

void ApplicationState::Runs::count_reply(std::uint32_t run) {
  if (run < unanswered.size() && unanswered[run] > 0) --unanswered[run];
  while (!unanswered.empty() && unanswered.back() == 0) unanswered.pop_back();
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
  item.number = 0;
  item.hash = 0;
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
  marked->has_waited = true;
  marked->number = 0;
  marked->hash = 0;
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

  std::uint32_t named = 0;
  if (event.cause == Cause::Timer)
    remove_timer(event.entity, event.method, event.arguments);
  else if (!has_run || event.cause == Cause::Send)
    remove_first([&](const Item& each) {
      const bool is_it = each.sequence == message.sequence &&
                         ((each.kind == Kind::Message && each.sender == message.from) ||
                          (each.kind == Kind::Task && each.entity == message.from));
      if (is_it) named = each.runs.own;
      return is_it;
    });
  if (!has_run) return;
  const Item* const before = state_of(event.entity);
  Runs runs = before ? before->runs : Runs{};
  if (event.cause == Cause::Send && event.method == kReplyMethod) runs.count_reply(named);
  if (named != 0 && event.reply_to && outcome.awaited &&
      !(before && is_open_workflow(before->json)))
    runs.parent = named;
  add_effects(observation, runs, named);
  store(observation, std::move(runs), version);
}

void ApplicationState::store(const Observation& handled, Runs runs, std::uint32_t version) {
  const EntityId& entity = handled.message.event.entity;
  const Outcome& outcome = handled.outcome;
  if (!outcome.keeps_state) {
    for (auto& each : items_)
      if (each->lacks_room && each->entity == entity) mark(each, false);
    if (outcome.deletes) return remove_entity(entity);
  }
  const Item* const before = state_of(entity);
  if (outcome.keeps_state && !before) return;
  const StoredState old = before ? before->stored_state() : StoredState{};
  StoredState after = outcome.keeps_state ? old : state_after(old, outcome, version);
  if (before && old == after && before->runs == runs) return;
  Item item = Item::of(entity, std::move(after));
  item.runs = std::move(runs);
  if (before) item.due = before->due;
  for (const TimerChange& timer : outcome.timers)
    if (timer.method == kForgetMethod && timer.delay && outcome.awaited)
      item.due = handled.now.value_or(base::Duration()) + *timer.delay;
  if (before) remove(*before);
  add(std::move(item));
}

void ApplicationState::order_timers(const Observation& handled, std::optional<base::Duration> now) {
  const Event& event = handled.message.event;
  if (handled.outcome.end != Outcome::End::Returned ||
      (event.cause != Event::Cause::Timer && handled.outcome.timers.empty()))
    return;
  Item item{.kind = Kind::Order, .entity = event.entity};
  if (const Item* const before = find(Kind::Order, event.entity)) {
    item.order = before->order;
    remove(*before);
  }
  item.order.follow(event, handled.outcome, now);
  if (!item.order.empty()) add(std::move(item));
}

void ApplicationState::forget(const EntityId& workflow) {
  // The numbers of its runs stay, because a reply to the finished one may still be in flight.
  Item emptied{.entity = workflow, .runs = state_of(workflow)->runs};
  emptied.runs.restart();
  remove(*state_of(workflow));
  add(std::move(emptied));
}

void ApplicationState::apply(std::span<const OutsideCall> calls) {
  for (const OutsideCall& call : calls) {
    remove_first(
        [&](const Item& each) { return each.kind == Kind::Fake && each.entity.type == call.fake; });
    add({.kind = Kind::Fake, .entity = {call.fake, {}}, .json = call.state});
  }
}

void ApplicationState::add_effects(const Observation& handled, Runs& runs, std::uint32_t named) {
  const EntityId& own = handled.message.event.entity;
  for (const TaskCancellation& cancelled : handled.outcome.cancellations)
    std::erase_if(items_, [&](const auto& each) {
      return each->kind == Kind::Task && each->entity == own &&
             cancelled.covers(each->name, each->json, each->then);
    });
  std::uint64_t sequence = handled.first_sequence;
  const std::vector<Send>& sends = handled.outcome.sends;
  for (std::size_t i = 0; i <= sends.size(); ++i) {
    if (handled.outcome.sends_before_restart == i) runs.restart();
    if (i == sends.size()) break;
    const auto& [to, method, arguments, context] = sends[i];
    // checked_outcome() appends the reply to a call, and a child itself replies to its parent.
    const bool answers_call = handled.message.event.reply_to && i + 1 == sends.size();
    const std::uint32_t replied = method != kReplyMethod ? 0 : answers_call ? named : runs.parent;
    if (!context.empty()) runs.count_call();
    add({.kind = Kind::Message,
         .entity = to,
         .name = method,
         .json = arguments,
         .sender = own,
         .then =
             context.empty() ? std::nullopt : std::optional(Continuation{kReplyMethod, context}),
         .runs = {context.empty() ? replied : runs.own},
         .sequence = sequence++});
  }
  if (handled.outcome.awaited == "") runs.own = runs.parent = 0;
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
                         .stretches = task->stretches,
                         .sequence = task->sequence});
  std::erase_if(items_, [&](const auto& each) {
    return (each->kind == Kind::Entity || each->kind == Kind::Task || each->kind == Kind::Timer ||
            each->kind == Kind::Order) &&
           each->entity == entity;
  });
  for (Item& each : orphans) add(std::move(each));
}

ApplicationState::Items ApplicationState::items(Kind kind) const {
  const auto kind_of = [](const auto& each) { return each->kind; };
  return {std::ranges::lower_bound(items_, kind, {}, kind_of),
          std::ranges::upper_bound(items_, kind, {}, kind_of)};
}

const ApplicationState::Item* ApplicationState::find(Kind kind, const EntityId& entity) const {
  const Items all = items(kind);
  const auto found =
      std::ranges::partition_point(all, [&](const auto& each) { return each->entity < entity; });
  return found != all.end() && (*found)->entity == entity ? found->get() : nullptr;
}

const ApplicationState::Item* ApplicationState::state_of(const EntityId& entity) const {
  return find(Kind::Entity, entity);
}

std::vector<const ApplicationState::Item*> ApplicationState::moves() const {
  std::vector<const Item*> found;
  for (auto at = items_.begin(); at != items_.end() && (*at)->kind < Kind::Counter;) {
    const Item& item = **at++;
    if (item.kind == Kind::Entity || item.kind == Kind::Fake || item.lacks_room) continue;
    found.push_back(&item);
    const auto is_behind = [&](const auto& each) { return share_queue(item, *each); };
    if (at != items_.end() && is_behind(*at))
      at = std::partition_point(at, items_.end(), is_behind);
  }
  return found;
}

std::vector<std::string> ApplicationState::waiting_signals(const EntityId& workflow,
                                                           const Item* except) const {
  const Items messages = items(Kind::Message);
  const auto receiver_of = [](const auto& each) -> const EntityId& { return each->entity; };
  std::set<std::string> members;
  const Items received{std::ranges::lower_bound(messages, workflow, {}, receiver_of),
                       std::ranges::upper_bound(messages, workflow, {}, receiver_of)};
  for (const auto& each : received)
    if (each->has_waited && each.get() != except) members.insert(member_of({.method = each->name}));
  return {members.begin(), members.end()};
}

std::optional<StoredState> ApplicationState::state_for(const Event& event,
                                                       const Item* message) const {
  const Item* const found = state_of(event.entity);
  if (!found) return std::nullopt;
  StoredState state = found->stored_state();
  if (event.cause != Event::Cause::Query) state.pending = waiting_signals(event.entity, message);
  return state;
}

bool ApplicationState::is_held_back(const Item& timer) const {
  const Item* const state = timer.name == kTimeoutMethod ? state_of(timer.entity) : nullptr;
  return state != nullptr &&
         std::ranges::any_of(waiting_signals(timer.entity, nullptr), [&](std::string_view member) {
           return OpenWait(state->json).may_end_with(member);
         });
}

bool ApplicationState::may_fire(const Item& timer) const {
  if (is_held_back(timer)) return false;
  const Item* const known = find(Kind::Order, timer.entity);
  return !known || known->order.earlier_than(TimerOrder::id_of(timer.name, timer.json)).empty();
}

std::optional<Outcome> ApplicationState::outcome_without_handler(const Item& message,
                                                                 const Schema& schema) const {
  const Item* const state = state_of(message.entity);
  if (message.name == kReplyMethod && state && state->runs.own != message.runs.own)
    return Outcome{.keeps_state = true};
  const auto waits = [&](const auto& each) {
    return each->lacks_room && share_queue(*each, message);
  };
  if (std::ranges::any_of(items(Kind::Message), waits) && is_signal(schema, message.event()) &&
      !OpenWait(state ? state->json : "").may_end_with(message.event()))
    return full_queue_outcome(message.event(), schema);
  return std::nullopt;
}

std::optional<base::Duration> ApplicationState::end_of_retention(const Event& event,
                                                                 const Schema& schema) const {
  const Schema::Type* const type = schema.stored_type(event.entity.type);
  if (!type || !type->retention) return std::nullopt;
  const Schema::Method* const method = schema.stored_method(event.entity.type, event.method);
  const Item* const state = state_of(event.entity);
  return method && method->starts_workflow && state && OpenWait(state->json).has_ended()
             ? std::optional(state->due)
             : std::nullopt;
}

std::uint64_t ApplicationState::Item::digest() const {
  if (hash == 0) hash = base::text_hash(cluster::encode(*this));
  return hash;
}

std::uint64_t ApplicationState::digest() const {
  constexpr std::uint64_t kOddMultiplier = 0x9e3779b97f4a7c15;
  std::uint64_t digest = 0;
  for (const auto& each : items_) {
    if (each->kind > Kind::Fake) break;
    digest = digest * kOddMultiplier + each->digest();
  }
  return digest;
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
