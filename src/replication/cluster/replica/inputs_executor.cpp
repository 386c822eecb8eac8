#include "replication/cluster/replica/inputs_executor.hpp"

#include <utility>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {

InputsExecutor::InputsExecutor(Context& box, SavedState saved)
    : Executor(box, std::move(saved.wiring), std::move(saved.state), {}),
      execution_(std::move(saved.execution)) {
  instance().begin_load(saved.has_checkpoint, machine().wiring().agent.attributes,
                        machine().state().level);
}

Execution::Entries InputsExecutor::start() {
  if (has_logged_version() && machine().state().phase == Phase::Running) {
    const Step step = resume();
    if (!instance().warm()) start_failure_ = step.failure.empty() ? "crashed" : step.failure;
  }
  if (has_logged_version() && start_failure_.empty()) extend_lineage();
  if (tracer()) tracer()->set_replaying(true);
  return std::exchange(execution_.deferred, {});
}

void InputsExecutor::apply(const LoggedEntry& logged, const Machine::RunStep& run, Outputs* out) {
  const auto* next = std::get_if<SwitchVersion>(&logged.entry);
  if (!may_execute(next)) return defer(logged);
  Executor::apply(logged, run, out);
  if (next) extend_lineage();
}

bool InputsExecutor::may_execute(const SwitchVersion* next) {
  if (!start_failure_.empty()) return false;
  if (is_deferring() || !has_logged_version()) return false;
  // Code that cannot start where the leader's could must not go on from there alone.
  return !next || next->code_hash == code().hash || machine().state().phase == Phase::New ||
         try_start().cause == Cause::None;
}

void InputsExecutor::defer(const LoggedEntry& logged) {
  if (!is_deferring()) {
    needed_version_ = logged_version();
    box().count_state("inputs left to another version");
  }
  deferred_bytes_ += execution_.deferred.emplace_back(logged.slot, logged.text).second.size();
}

void InputsExecutor::extend_lineage() {
  if (std::exchange(execution_.code_hash, code().hash) != code().hash)
    execution_.lineage = base::text_hash(encode(std::pair(code().hash, machine().state().steps)),
                                         execution_.lineage);
}

}  // namespace ovid::cluster
