#include "verify/sim/service/checkers/admission_checker.hpp"

#include <algorithm>
#include <initializer_list>
#include <string>

#include <fmt/format.h>

#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "verify/sim/service/faults/late_handlers.hpp"

namespace ovid::service_sim {
namespace {

using entities::Space;

std::size_t bytes_in(const table::Table& table, std::initializer_list<Space> spaces) {
  std::size_t sum = 0;
  for (const Space space : spaces) sum += usage_of(table, space).bytes;
  return sum;
}

std::size_t bytes_of_replies(const table::Table& table) {
  return bytes_in(table,
                  {Space::Reply, Space::ReplyIndex, Space::CompactReply, Space::ReplyGeneration});
}

/// Returns an empty event unless the key is that of a timer, or of its entry in the index.
entities::Event timer_of_record(std::string_view key) {
  const auto space = static_cast<Space>(table::space_of(key));
  if (space == Space::TimerIndex) return entities::timer_in(indexed_key(Space::Timer, key));
  return space == Space::Timer ? entities::timer_in(key) : entities::Event{};
}

bool is_parked_timeout(std::string_view key) {
  return static_cast<Space>(table::space_of(key)) == Space::Parked &&
         key.starts_with(parked_prefix(entities::entity_in(key), entities::Event::Cause::Timer) +
                         entities::kTimeoutMethod);
}

/// Returns whether a shard may write this record without room, because it has only a few such
/// records for each workflow, or for each event that it keeps.
bool is_bounded(std::string_view key, const EntityModel::Step& step) {
  const auto space = static_cast<Space>(table::space_of(key));
  if (is_host_timer(timer_of_record(key))) return true;
  const bool delivers = step.request && std::holds_alternative<entities::Deliver>(*step.request);
  return is_parked_timeout(key) || (space == Space::Parked && (!delivers || step.before.find(key)));
}

std::size_t bytes_of_record(const table::Table& table, std::string_view key) {
  const auto value = table.find(key);
  return value ? table::Sequence::kEntryBytes + key.size() + value->size() : 0;
}

/// Returns the end of the margin for a step that adds no waiting signal.
std::size_t extended_limit(const table::Table& table, const entities::Limits& limits) {
  return limits.capacity + limits.margin +
         std::min(bytes_in(table, {Space::WaitingSignal}), limits.margin);
}

}  // namespace

std::size_t counted_bytes(const table::Table& table, const entities::Limits& limits) {
  const auto beyond = [](std::size_t bytes, std::size_t limit) {
    return bytes - std::min(bytes, limit);
  };
  return bytes_in(table,
                  {Space::Entity, Space::Timer, Space::TimerIndex, Space::Outbox, Space::TaskIndex,
                   Space::Dropped, Space::Entry, Space::OpenWorkflow, Space::WaitingSignal}) +
         beyond(bytes_in(table, {Space::Parked}), limits.parked) +
         beyond(bytes_of_replies(table), limits.replies);
}

bool is_at_end_of_margin(const table::Table& table, const entities::Limits& limits) {
  return counted_bytes(table, limits) >= limits.capacity + limits.margin;
}

std::vector<EntityModel::Offer> AdmissionChecker::check_request(std::string_view text,
                                                                const entities::Reply& reply) {
  if (reply.text == kWorkerOutage) return {};
  if (const auto request = entities::parse_request(text)) {
    if (const auto* freeze = std::get_if<entities::Freeze>(&*request))
      frozen_until_ = step_.elapsed + freeze->duration;
    if (const auto* finish = std::get_if<entities::Finish>(&*request))
      return check_finish(*finish, reply);
    if (const auto* deliver = std::get_if<entities::Deliver>(&*request))
      return check_delivery(*deliver, std::stoul(reply.text));
    return {};
  }
  const auto parsed = entities::parse_call(text);
  if (!std::holds_alternative<entities::Call>(parsed)) return {};
  const auto resolved = event_of(std::get<entities::Call>(parsed), schema_);
  const auto* const event = std::get_if<entities::Event>(&resolved);
  if (!event || event->cause != entities::Event::Cause::Call) return {};
  return check_call(*event, reply);
}

std::vector<EntityModel::Offer> AdmissionChecker::check_call(const entities::Event& call,
                                                             const entities::Reply& reply) {
  const auto has = [&](Space space) {
    return step_.before.first(prefix_of(space, call.entity)).has_value();
  };
  const bool continues = has(Space::OpenWorkflow) &&
                         (is_signal(schema_, call) || entities::is_cancellation(call.method));
  const bool was_busy = was_busy_with(call.entity);
  const bool is_refused = reply.status == entities::Status::Unavailable && !was_busy;
  const bool is_suspended = reply.text.find(kSuspensionMark) != std::string::npos;
  is_new_work_ = !continues && !was_busy;
  if (is_refused && !is_suspended && !has(Space::Parked) && !has(Space::WaitingSignal) &&
      !has_expected_event(step_.before, call.entity)) {
    if (continues) require_end_of_margin(call);
    // Any shard may have reached a small limit of the backlog, but no run fills the default one.
    if (counted_bytes(step_.before, limits_) < limits_.capacity &&
        bytes_of_replies(step_.before) < limits_.replies &&
        limits_.backlog >= entities::Limits({}).backlog)
      throw EntityViolation(
          fmt::format("{} was refused within all limits: {}", event_text(call), reply.text));
  }
  return {{{.event = call}, continues && (is_refused || is_suspended)}};
}

std::vector<EntityModel::Offer> AdmissionChecker::check_delivery(const entities::Deliver& deliver,
                                                                 std::size_t accepted) {
  std::vector<Offer> offers;
  bool is_blocked = false;
  delivered_ = accepted;
  for (std::size_t i = 0; i < deliver.messages.size(); ++i) {
    const auto outgoing = cluster::decode<entities::Outgoing>(deliver.messages[i]);
    const auto* const send = outgoing ? std::get_if<entities::Message>(&*outgoing) : nullptr;
    if (!send) continue;
    const entities::Partition sender = entities::partition_of(send->from.key);
    if (i < accepted)
      freed_bytes_ += bytes_of_record(step_.before, entities::outbox_key(sender, send->sequence));
    // A step may end after any handler, so only a delivery without one shows a refusal.
    const bool is_refused =
        i == 0 && accepted == 0 && !was_busy_with(send->event.entity) &&
        send->number == read_lanes(step_.before, deliver.partition, Space::Received)[sender] + 1;
    if (is_refused && step_.elapsed >= frozen_until_ && send->version <= step_.version)
      require_end_of_margin(send->event);
    is_blocked |= is_refused;
    offers.push_back({*send, is_refused});
  }
  for (const entities::Message& each : deliver.waiting) offers.push_back({each, is_blocked});
  return offers;
}

std::vector<EntityModel::Offer> AdmissionChecker::check_finish(const entities::Finish& finish,
                                                               const entities::Reply& reply) const {
  const auto outgoing = entities::read_record<entities::Outgoing>(
      step_.before, entities::outbox_key(finish.partition, finish.sequence));
  const auto* const open = outgoing ? std::get_if<entities::OpenTask>(&*outgoing) : nullptr;
  if (!open || reply.status != entities::Status::Unavailable) return {};
  const entities::Event result{entities::Event::Cause::Result, open->entity, open->task.name,
                               open->task.arguments};
  const bool is_refused = !was_busy_with(open->entity);
  if (is_refused) require_end_of_margin(result);
  const auto progress = entities::read_record<entities::TaskProgress>(
      step_.before, task_key(open->entity, finish.sequence));
  if (is_refused && progress && progress->is_orphan)
    throw EntityViolation(
        fmt::format("the end of {} was refused, although it only frees room", event_text(result)));
  return {{{result, open->entity, finish.sequence}, is_refused && finish.result.ends_task()}};
}

bool AdmissionChecker::was_busy_with(const entities::EntityId& entity) const {
  const auto deadline = timeout_of(step_.before, entity);
  return std::ranges::any_of(step_.observations,
                             [](const auto& seen) { return !seen.message.event.has_caller(); }) ||
         (deadline &&
          *deadline <= time_of(step_.table, entities::partition_of(entity.key), step_.elapsed));
}

void AdmissionChecker::require_end_of_margin(const entities::Event& refused) const {
  const bool may_wait =
      refused.cause == entities::Event::Cause::Send && is_signal(schema_, refused);
  for (const table::Table* table : {&step_.before, &step_.table})
    if (may_wait ? is_at_end_of_margin(*table, limits_)
                 : counted_bytes(*table, limits_) >= extended_limit(*table, limits_))
      return;
  throw EntityViolation(fmt::format(
      "{} was turned away before the end of the margin, with {} of {} + {} bytes in use",
      event_text(refused), counted_bytes(step_.before, limits_), limits_.capacity, limits_.margin));
}

void AdmissionChecker::check_growth() const {
  const std::size_t before = counted_bytes(step_.before, limits_);
  std::size_t limit = is_new_work_ ? limits_.capacity : extended_limit(step_.before, limits_);
  if (delivered_ > 0 && step_.observations.empty() &&
      bytes_in(step_.table, {Space::WaitingSignal}) >
          bytes_in(step_.before, {Space::WaitingSignal}))
    limit = limits_.capacity + limits_.margin;
  // The step may first have made room without a handler, as by parking a timeout. The record of a
  // parked timeout does not keep that timeout from running either.
  for (const std::string_view key : step_.erased)
    if (is_parked_timeout(key) || entities::is_hidden(timer_of_record(key).method))
      limit += bytes_of_record(step_.before, key);
  if (before < limit || (step_.request && std::holds_alternative<entities::Visit>(*step_.request)))
    return;
  // Of several events, the first may have made room for the others.
  const auto handlers = static_cast<std::size_t>(std::ranges::count(
      step_.observations, entities::Observation::Kind::Handled, &entities::Observation::kind));
  // A parked signal that begins to wait for room is such an event, although nobody observes it.
  const auto moved = static_cast<std::size_t>(std::ranges::count(
      step_.written, static_cast<table::Space>(Space::WaitingSignal), table::space_of));
  if (std::max(handlers + moved, delivered_) != 1 || handlers + delivered_ == 0) return;
  std::size_t allowed = before + freed_bytes_;
  for (const std::string_view key : step_.written)
    if (is_bounded(key, step_)) allowed += bytes_of_record(step_.table, key);
  // The last key within its own limit may reach beyond it.
  if (bytes_of_replies(step_.before) < limits_.replies)
    allowed += std::max(bytes_of_replies(step_.table), limits_.replies) - limits_.replies;
  if (const std::size_t after = counted_bytes(step_.table, limits_); after > allowed)
    throw EntityViolation(fmt::format(
        "{} has grown a shard from {} to {} bytes, although its limit is {}",
        handlers == 1 ? event_text(step_.observations.back().message.event) : "a send that waits",
        before, after, limit));
}

}  // namespace ovid::service_sim
