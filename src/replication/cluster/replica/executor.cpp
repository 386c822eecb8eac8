#include "replication/cluster/replica/executor.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/effects_executor.hpp"

namespace ovid::cluster {
namespace {

/// Null for the controller.
const Kind* kind_of(const Context& box, const Wiring& wiring) {
  return wiring.plan.agent == kController ? nullptr : box.settings.find_kind(wiring.agent.type);
}

}  // namespace

Executor::Executor(Context& box, std::shared_ptr<const Wiring> wiring, MachineState state,
                   Image disk)
    : box_(box),
      instance_(wiring->plan, kind_of(box, *wiring),
                [&box](std::string_view name) { box.count_state(name); }),
      machine_(std::move(wiring), std::move(state), std::move(disk)),
      code_(box.code_of(machine_.wiring())),
      logged_version_(machine_.state().version) {
  if (kind_of(box, machine_.wiring()) && box.settings.trace)
    tracer_.emplace(*box.settings.trace, box.latest);
}

void Executor::execute(const LoggedEntry& logged, const Machine::RunStep& run, Outputs* out) {
  if (const auto* next = std::get_if<SwitchVersion>(&logged.entry)) logged_version_ = next->version;
  apply(logged, run, out);
}

void Executor::apply(const LoggedEntry& logged, const Machine::RunStep& run, Outputs* out) {
  machine_.apply(logged.entry, run, out, tracer(), logged.slot);
  has_executed_ = true;
  if (box_.settings.observer) box_.settings.observer->applied(machine_);
  if (std::holds_alternative<SwitchVersion>(logged.entry) && !has_logged_version())
    instance_.discard();
}

Step Executor::step(const Input& input, base::FieldReader& /*transcript*/) {
  Step step = step_agent(input, machine_);
  if (tracer_) tracer_->describe(machine_, instance_.agent(), input, step);
  return step;
}

Step Executor::logged_step(base::FieldReader& transcript) const {
  Step logged;
  codec::take(transcript, logged);
  if (!transcript.ok())
    throw std::runtime_error("the log of " + machine_.wiring().plan.agent + " lacks a step");
  return logged;
}

Step Executor::step_agent(const Input& input, const Machine& machine, bool is_read) {
  base::check(machine.state().version == code_.version,
              "only the version that the log has switched to steps an agent");
  instance_.set_served_slots(machine.wiring().served_slots);
  if (const auto* boot = std::get_if<Boot>(&input))
    if (auto refusal = refuse(*boot)) return *std::move(refusal);
  box_.quarantine.enter({machine_.wiring().group, code_.with(blamed_attributes()),
                         machine_.state().steps, handler_of(input)},
                        machine.delivering());
  const bool is_timed = !replays_inputs();  // or else all replicas must compute the same cost
  const base::Duration began = is_timed ? box_.clocks.own().monotonic : base::Duration();
  prepare_step(input, machine, is_read);
  Step step = instance_.run(input, machine.state().timestamp.time, nullptr, machine.state().steps);
  box_.quarantine.leave();
  if (is_timed)
    step.cost = std::chrono::floor<std::chrono::microseconds>(
        std::max(box_.clocks.own().monotonic - began, base::Duration()));
  if (box_.settings.observer) step.cost = box_.settings.observer->cost_of(machine, step);
  box_.turn_cost += step.cost;
  return step;
}

Problem Executor::try_start() {
  const Wiring& wiring = machine_.wiring();
  const MachineState& state = machine_.state();
  // A switch is followed by the latest layout, which may have attributes for the new version.
  const auto latest = box_.latest.spec.agents.find(wiring.plan.agent);
  const config::Attributes& attributes =
      (latest == box_.latest.spec.agents.end() ? wiring.agent : latest->second).attributes;
  const std::uint64_t suspect = code_.with(base::text_hash(encode(attributes), code_.version));
  if (box_.hold(wiring.group, suspect) > base::Duration())
    return {Cause::HeldBack, held_back_text(box_.settings.box)};
  Instance trial(wiring.plan, kind_of(box_, wiring), [](std::string_view) {});
  if (replays_inputs()) trial.load({{}, has_checkpoint(), saved_values().take_all()});
  box_.quarantine.enter({wiring.group, suspect, 0});
  const Step step = trial.run(Boot{attributes, machine_.disk(), state.incarnation, state.level},
                              state.timestamp.time);
  box_.quarantine.leave();
  if (step.end != Step::End::Normal)
    return {Cause::CannotStart, step.failure.empty() ? "crashed" : step.failure};
  if (replays_inputs() != (dynamic_cast<const agent::Snapshotting*>(trial.agent()) != nullptr))
    return {Cause::CannotStart, "only one of the two versions is Snapshotting"};
  if (machine_.is_keyed() != (dynamic_cast<const table::Keyed*>(trial.agent()) != nullptr))
    return {Cause::CannotStart, "only one of the two versions is an application"};
  return {};
}

void Executor::free_later(agent::SlotRange slots) const {
  box_.garbage.append(machine_.is_keyed() ? machine_.table().stream(slots)
                                          : instance_.shared_state(slots));
}

Step Executor::resume() {
  base::check(!instance_.warm() && !is_ahead(), "only a discarded agent is resumed");
  Step start = step_agent(machine_.boot(), machine_);
  for (const auto& [route, agents] : machine_.state().channels.reach())
    if (agents > 0 && instance_.warm()) step_agent(agent::Reach{{route}, agents}, machine_);
  return start;
}

std::unique_ptr<RunAhead> Executor::begin_term() {
  if (tracer_) tracer_->forget();
  if (!instance_.warm() && has_logged_version() && machine_.state().phase == Phase::Running &&
      !has_volatile_state())
    resume();
  return nullptr;
}

bool Executor::has_volatile_state() const {
  return box_.settings.find_kind(machine_.wiring().agent.type)->traits.volatile_state;
}

const Execution& Executor::execution() const {
  static const Execution kNone;
  return kNone;
}

void Executor::note(base::Severity severity, const std::string& text,
                    const base::LogFields& fields) const {
  const Wiring& wiring = machine_.wiring();
  std::string line = wiring.layout.group_name(wiring.group) + ": " + text;
  if (box_.settings.log_with_fields && !fields.empty())
    box_.settings.log_with_fields(wiring.layout.groups.at(wiring.group).agent, severity, line,
                                  fields);
  else
    box_.perform(agent::Note{severity, std::move(line)});
}

DirectExecutor::DirectExecutor(Context& box, SavedState saved)
    : Executor(box, std::move(saved.wiring), std::move(saved.state), {{}, saved.has_checkpoint}) {}

std::optional<Step> DirectExecutor::refuse(const Boot& boot) {
  attributes_ = base::text_hash(encode(boot.attributes));
  is_held_back_ = box().hold(machine().wiring().group, code().with(attributes_)) > base::Duration();
  if (!is_held_back_) return std::nullopt;
  instance().discard();
  return Step::failed(Cause::HeldBack, held_back_text(box().settings.box) +
                                           "; correct the program and restart its boxes, or change "
                                           "its attributes with `ovid apply`");
}

}  // namespace ovid::cluster
