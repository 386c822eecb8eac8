#include "agents/entities/host/step_output.hpp"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/agent/callers.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kLogLineBytesMax = 16384;
constexpr base::Duration kCapacityWarningInterval = std::chrono::minutes(10);

}  // namespace

const TraceParent& trace_of_step(const Message& message, const std::optional<StoredState>& state) {
  return state && state->wait && !state->wait->trace.empty() ? state->wait->trace : message.trace;
}

template <typename Effect>
void StepOutput::emit(Effect effect) {
  if (buffer_)
    buffer_->emplace_back(std::move(effect));
  else
    effect();
}

void StepOutput::end_buffering(bool emits) {
  const auto buffered = std::exchange(buffer_, std::nullopt).value();
  if (emits)
    for (const auto& effect : buffered) effect();
}

LogLimits& StepOutput::changed_limits() {
  if (!saved_limits_ && access_.can_await_round()) saved_limits_ = limits_;
  return limits_;
}

void StepOutput::discard() {
  failures_.clear();
  if (auto saved = std::exchange(saved_limits_, std::nullopt)) limits_ = *std::move(saved);
}

void StepOutput::log(base::Severity severity, std::string text, base::LogFields fields) {
  emit([this, severity, line = std::move(text), about = std::move(fields)] {
    if (records_.rules().has_tracing && !about.empty())
      access_.note_with_fields(severity, line, about);
    else
      effects_.write_log(severity, line);
  });
}

void StepOutput::notify(const std::string& notice) {
  emit([this, bytes = base::Bytes::of(notice)] { effects_.reply(agent::kListeners, {bytes}); });
}

void StepOutput::observe(const Observation& observation) {
  if (access_.is_observed() && !access_.is_read())
    emit([this, bytes = base::Bytes::of(cluster::encode(observation))] {
      effects_.reply(table::kObservers, {bytes});
    });
}

void StepOutput::warn_of_capacity() {
  const base::Duration now = access_.peek_time().elapsed;
  if (now < limits_.warns_of_capacity_at) return;
  changed_limits().warns_of_capacity_at = now + kCapacityWarningInterval;
  log(base::Severity::Warning,
      "the shard has reached its capacity, and refuses new work; `ovid status` says what fills it");
}

void StepOutput::warn_of_large_state(const EntityId& entity, std::size_t bytes,
                                     const TraceParent& trace) {
  if (limits_.large_types.contains(entity.type)) return;
  changed_limits().large_types.insert(entity.type);
  log(base::Severity::Warning,
      path_of(records_.schema().shown(entity)) + " " + large_state_warning(bytes),
      log_fields(records_.schema(), entity, trace));
}

void StepOutput::log_lines(const Message& message, const Outcome& outcome) {
  if (!outcome.log.empty()) write_log(outcome, fields_of(message, outcome));
}

void StepOutput::report_failure(const Message& message, const Outcome& outcome,
                                const std::string& idempotency_key) {
  const Event& event = message.event;
  const bool has_failed = !event.has_caller() || outcome.end == Outcome::End::Failed;
  const auto fields =
      has_failed || !outcome.log.empty() ? fields_of(message, outcome) : base::LogFields();
  const std::uint64_t count = write_log(outcome, fields);
  const std::string repetition = count > 1 ? fmt::format(" (same traceback, {} times)", count) : "";
  if (has_failed && outcome.obstacle == Outcome::Obstacle::None && !is_discarded_read_)
    failures_.push_back({event.entity,
                         type_and_method(records_.schema(), event.entity.type, event.method),
                         error_of(outcome), event.method});
  if (has_failed)
    log(outcome.obstacle == Outcome::Obstacle::EarlierEvent ? base::Severity::Info
                                                            : base::Severity::Error,
        fmt::format("{} {}: {}{}", shown_handler(records_.schema(), event),
                    event.has_caller() ? "failed" : "is parked", error_of(outcome), repetition),
        fields);
  // An event that only has to wait for its turn has not been handled, unless a client is told so.
  if (access_.is_observed() && (event.has_caller() || !is_transient(outcome) ||
                                outcome.obstacle == Outcome::Obstacle::Suspension))
    observe({Observation::Kind::Handled, message, outcome, idempotency_key, 0,
             records_.noted_time_of(event)});
}

base::LogFields StepOutput::fields_of(const Message& message, const Outcome& outcome) const {
  const Event& event = message.event;
  // A client's call without effects is no step of a workflow.
  const bool is_step = !event.has_caller() ||
                       (event.cause == Event::Cause::Call && outcome.end == Outcome::End::Returned);
  const auto state = is_step ? records_.state_of(event.entity) : std::nullopt;
  return log_fields(records_.schema(), event.entity, trace_of_step(message, state));
}

std::uint64_t StepOutput::write_log(const Outcome& outcome, const base::LogFields& fields) {
  std::string traceback;
  for (const LogLine& line : outcome.log)
    if (line.is_traceback) traceback += line.text + '\n';
  std::uint64_t count = 0;
  if (!traceback.empty()) {
    TracebackCounts& counts = changed_limits().tracebacks;
    count = is_discarded_read_ ? 1 : counts.add(traceback, access_.peek_time().elapsed);
  }
  for (const LogLine& line : outcome.log)
    if (!line.is_traceback || count == 1)
      log(line.severity, fields.entity + ": " + base::truncated(line.text, kLogLineBytesMax),
          fields);
  return count;
}

}  // namespace ovid::entities
