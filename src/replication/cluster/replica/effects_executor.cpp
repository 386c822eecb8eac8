#include "replication/cluster/replica/effects_executor.hpp"

#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

/// A step has at most one checkpoint.
std::optional<std::string_view> checkpoint_of(const Step& step) {
  for (const Operation& each : step.operations)
    if (each.kind == Operation::Kind::Checkpoint) return each.text;
  return std::nullopt;
}

}  // namespace

void EffectsExecutor::begin_batch(const LoggedBatch& batch) {
  const bool has_run = is_ahead() && ahead_.front() == batch.last_part;
  if (has_run) {
    ahead_.pop_front();
  } else if (is_ahead()) {
    ahead_.clear();
    if (tracer()) tracer()->forget();
    instance().discard();
  }
  runs_agent_ = !has_run && !batch.is_recovered;
  follows_other_code_ = batch.code_hash != code().hash;
}

Step EffectsExecutor::step(const Input& input, base::FieldReader& transcript) {
  Step logged = logged_step(transcript);
  if (!runs_agent_ || !has_logged_version()) return logged;
  // The leader has not run a step that is held back. After a step of other code, the state would
  // differ from that of an agent that resumes from what this other code has saved.
  if (logged.cause == Cause::HeldBack || (follows_other_code_ && !has_volatile_state())) {
    instance().discard();
    return logged;
  }
  if (!instance().warm() && !std::holds_alternative<Boot>(input)) return logged;
  const Step own = DirectExecutor::step(input, transcript);
  if (is_held_back()) return logged;
  const bool has_same_effects = own.digest() == logged.digest();
  const auto saved = checkpoint_of(own);
  const auto acknowledged = checkpoint_of(logged);
  if (has_same_effects && saved == acknowledged) return logged;
  // Should this replica lead, its agent starts from what the log has.
  instance().discard();
  if (follows_other_code_) return logged;
  // A leader that has resumed an agent without volatile state may compact at other steps.
  const bool only_compacts = !has_volatile_state() && saved.has_value() != acknowledged.has_value();
  if (!has_same_effects)
    report_difference(
        divergence_, base::Severity::Error, input,
        own.failure.empty() ? "had other effects than the leader" : "alone " + own.failure);
  else if (!only_compacts)
    report_difference(warning_, base::Severity::Warning, input,
                      "saved a different checkpoint than the leader. The leader's counts, and a "
                      "failover restarts the agent from it");
  return logged;
}

void EffectsExecutor::report_difference(std::string& first, base::Severity severity,
                                        const Input& input, const std::string& how) {
  if (!first.empty()) return;
  first = fmt::format("is not deterministic: at step {} (\"{}\"), the replica on box {} {}",
                      machine().state().steps, text_of(input), box().settings.box, how);
  note(severity, first);
}

std::unique_ptr<RunAhead> EffectsExecutor::begin_term() {
  if (!std::exchange(ahead_, {}).empty()) instance().discard();
  DirectExecutor::begin_term();
  return std::make_unique<RunAhead>(*this);
}

RunAhead::Transcript RunAhead::run(const Entry& entry, base::Duration waited) {
  Transcript done;
  base::FieldWriter steps;
  const auto run_step = [&](const Input& input) {
    Step step = executor_.step_agent(input, machine_);
    step.cost += std::chrono::floor<std::chrono::microseconds>(std::exchange(waited, {}));
    done.is_postponed = step.end == Step::End::Postponed;
    if (Tracer* tracer = executor_.tracer())
      tracer->describe(machine_, executor_.instance().agent(), input, step);
    codec::put(steps, step);
    done.cost += step.cost;
    return step;
  };
  if (const auto* requests = std::get_if<Requests>(&entry)) executor_.expect_calls(requests->calls);
  done.is_complete = machine_.apply(entry, run_step, nullptr);
  executor_.expect_calls({});
  done.steps = steps.take();
  return done;
}

}  // namespace ovid::cluster
