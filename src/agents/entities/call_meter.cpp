#include "agents/entities/call_meter.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "agents/entities/call.hpp"
#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "core/base/words.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kMeteredErrorBytesMax = 500;

CallOutcome call_outcome_of(Status status) {
  switch (status) {
    case Status::Ok:
      return CallOutcome::Ok;
    case Status::Refused:
      return CallOutcome::Refused;
    case Status::NotYet:
      return CallOutcome::NotYet;
    case Status::Invalid:
      return CallOutcome::Invalid;
    case Status::NotFound:
      return CallOutcome::NotFound;
    case Status::Conflict:
      return CallOutcome::Conflict;
    case Status::Unavailable:
      return CallOutcome::NotExecuted;
    case Status::Failed:
      break;
  }
  return CallOutcome::Failed;
}

/// Clients differ in what they encode. The result borrows from one of the arguments.
std::string_view decoded_part(std::string_view part, std::string& buffer) {
  const bool is_encoded = part.find('%') != std::string_view::npos && percent_decode(part, buffer);
  return is_encoded ? std::string_view(buffer) : part;
}

}  // namespace

CallMeter::CallMeter(Settings settings) : settings_(std::move(settings)) {
  for (const Schema::Type& type : settings_.schema.types) {
    std::vector<Method>& methods = methods_.emplace_back();
    for (const Schema::Method& each : type.methods)
      methods.push_back({type_and_method(settings_.schema, type.stored_name, each.stored_name),
                         each.access == Schema::Access::Query});
  }
}

CallMeter::Method& CallMeter::method_named(std::string_view type, std::string_view method,
                                           bool includes_internal) {
  const Schema::Type* owner = settings_.schema.type_named(type);
  const Schema::Method* found = owner ? owner->method_named(method) : nullptr;
  if (!found || (found->access == Schema::Access::Internal && !includes_internal)) return unknown_;
  return methods_.at(static_cast<std::size_t>(owner - settings_.schema.types.data()))
      .at(static_cast<std::size_t>(found - owner->methods.data()));
}

void CallMeter::Method::add(const Run& latest) {
  const auto is_alike = [&](const Run& each) {
    return each.run.has_failed && each.run.entity == latest.run.entity;
  };
  if (latest.run.has_failed &&
      std::cmp_equal(std::ranges::count_if(runs, is_alike), kJudgedFailuresPerEntity))
    runs.erase(std::ranges::find_if(runs, is_alike));
  if (runs.size() == kJudgedRuns) runs.erase(runs.begin());
  runs.push_back(latest);
  streak = latest.run.has_failed ? streak + 1 : 0;
}

void CallMeter::record_failure(Method& method, std::uint16_t entity, std::string_view error) const {
  method.failed_at = settings_.now();
  method.add({method.failed_at, {{}, entity, true, settings_.running_code()}});
  method.error = base::truncated(error, kMeteredErrorBytesMax);
}

void CallMeter::record_timeout(const Event& event, std::string_view error, bool is_suspended) {
  if (!event.has_caller() && !is_suspended) return;  // It is parked, which the status shows.
  Method& method = method_named(event.entity.type, event.method, true);
  method.is_called = true;
  if (!event.has_caller()) {
    method.failed_at = settings_.now();
    method.error = base::truncated(error, kMeteredErrorBytesMax);
    return;
  }
  record_failure(method, static_cast<std::uint16_t>(base::text_hash(event.entity.key)), error);
}

ApplicationFigures CallMeter::figures(
    const std::vector<std::pair<std::string, std::string>>& hanging) const {
  const base::Time now = settings_.now();
  ApplicationFigures all{settings_.version};
  const auto add = [&](const Method& method) {
    if (!method.is_called) return;
    MethodFigures& figures = all.methods[method.name];
    figures = {method.counts, {}, method.streak, method.error, now - method.failed_at};
    for (const Run& each : method.runs) figures.runs.emplace_back(each.run).age = now - each.at;
  };
  for (const Schema::Type& type : settings_.schema.types) all.types.push_back(type.name);
  for (const std::vector<Method>& methods : methods_) std::ranges::for_each(methods, add);
  add(unknown_);
  for (const auto& [type, method] : hanging) {
    const Schema::Type* owner = settings_.schema.type_named(type);
    const bool is_known = owner && owner->method_named(method);
    all.methods[is_known ? type_and_method(settings_.schema, type, method) : unknown_.name]
        .is_hanging = true;
  }
  return all;
}

MeteredCall::MeteredCall(CallMeter* meter, std::string_view text) : meter_(meter) {
  if (!meter_) return;
  const std::string_view path = base::halves_of(base::first_word(text).first, '?').first;
  const auto [type, rest] = base::halves_of(path, '/');
  const auto [key, method] = base::halves_of(rest, '/');
  std::array<std::string, 3> buffers;
  method_ = &meter_->method_named(decoded_part(type, buffers[0]), decoded_part(method, buffers[1]));
  entity_ = static_cast<std::uint16_t>(base::text_hash(decoded_part(key, buffers[2])));
  began_at_ = meter_->settings_.now();
}

void MeteredCall::end(const cluster::Result& result) {
  if (!meter_) return;
  if (result.outcome != cluster::Outcome::Replied)
    return end(result.outcome == cluster::Outcome::Unknown ? CallOutcome::Unknown
                                                           : CallOutcome::NotExecuted);
  // Parsing the whole reply would copy its result.
  const auto [word, text] = base::first_word(result.text);
  const auto reply = parse_reply(word);
  end(reply ? call_outcome_of(reply->status) : CallOutcome::Unknown, text);
}

void MeteredCall::end(CallOutcome outcome, std::string_view error) {
  if (!meter_) return;
  base::check(!std::exchange(has_ended_, true), "a call ends once");
  const base::Time now = meter_->settings_.now();
  latency_ = now - began_at_;
  // A query has no effects that could be unknown.
  outcome_ =
      outcome == CallOutcome::Unknown && method_->is_query ? CallOutcome::NotExecuted : outcome;
  // NotYet is left out, because the polls of one client would hide a query that fails for all.
  if (outcome == CallOutcome::Ok || outcome == CallOutcome::Refused)
    method_->add({now, {.entity = entity_}});
  if (outcome == CallOutcome::Failed) meter_->record_failure(*method_, entity_, error);
}

void MeteredCall::count() {
  if (!meter_) return;
  if (!has_ended_) end(CallOutcome::Unknown);
  const auto* const bound = std::ranges::lower_bound(
      kLatencyBoundsUs, std::chrono::ceil<std::chrono::microseconds>(latency_).count());
  CallCounts& counts = method_->counts;
  ++counts.outcomes[static_cast<std::size_t>(outcome_)];
  ++counts.buckets[static_cast<std::size_t>(bound - kLatencyBoundsUs.begin())];
  counts.latency += latency_;
  method_->is_called = true;
  meter_ = nullptr;
}

}  // namespace ovid::entities
