#include "cluster/replica/applier.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "cluster/layout/codec.hpp"
#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

base::Rope with_header(const SnapshotHeader& header, base::Rope values) {
  values.insert(values.begin(), base::Bytes::of(encode(header)));
  return values;
}

}  // namespace

base::Rope first_snapshot(const Layout& layout, GroupId group, const Voters& voters,
                          const Image& image, std::uint64_t life) {
  const GroupPlan& plan = layout.groups.at(group);
  // The level is not the grid's: a late founder replays a log that began at a lower one.
  MachineState state{
      .life = life, .held = plan.slots, .deliveries = image.values.size(), .level = image.level};
  state.timestamp.time = image.time;
  state.uses_time = image.uses_time;
  state.version = image.version;
  state.calls.inherit_ports(image.ports);
  if (image.level > kFirstLevel) state.calls.spread_ports(group);       // as its level entry would
  if (plan.restored) state.obsolete = without(SlotSet(1), plan.slots);  // backed up during a move
  return with_header({{.voters = voters}, layout_for(layout, group), state, image.has_checkpoint},
                     image.values);
}

Applier::Applier(Context& box, GroupId group, base::Rope snapshot) : box_(box) {
  auto header = decode_stored<SnapshotHeader>(snapshot.front().view());
  snapshot.erase(snapshot.begin());
  Image image{{}, header.has_checkpoint, std::move(snapshot)};
  position_ = std::move(header.position);
  const auto wiring =
      std::make_shared<const Wiring>(std::move(header.layout), group, box.settings.find_kind);
  require_level("the snapshot of " + wiring->plan.agent, header.state.level, box.settings.levels);
  const Kind* kind =
      wiring->plan.agent == kController ? nullptr : box.settings.find_kind(wiring->agent.type);
  instance_.emplace(wiring->plan, kind, [&box](std::string_view name) { box.count_state(name); });
  if (kind && box.settings.trace) tracer_.emplace(*box.settings.trace, box.latest);
  if (wiring->plan.logging == Logging::Inputs) instance_->load(std::exchange(image, {}));
  machine_.emplace(wiring, std::move(header.state), std::move(image));
  notices_ = NoticeLog(machine_->state().notices);
  for (const auto& [id, timer] : machine_->state().timers)
    timers_.set(id, box.now() + base::Duration(timer.min_ns));
  code_ = box.code_of(*wiring);
  logged_version_ = machine_->state().version;
  execution_ = std::move(header.execution);
  if (plan().logging != Logging::Inputs) return;
  if (has_logged_version()) extend_lineage();
  if (has_logged_version() && machine_->state().phase == Phase::Running) {
    resume();
    if (!warm()) throw std::runtime_error(plan().agent + " cannot start from its own snapshot");
  }
  if (tracer_) tracer_->set_replaying(true);
  for (const auto& [slot, text] : std::exchange(execution_.deferred, {}))
    apply_entry({slot, text, decode_stored<Entry>(text), {}}, false, nullptr);
}

void Applier::extend_lineage() {
  if (std::exchange(execution_.code_hash, code_.hash) != code_.hash)
    execution_.lineage =
        base::text_hash(encode(std::pair(code_.hash, machine_->state().steps)), execution_.lineage);
}

bool Applier::is_leveled() const {
  return dynamic_cast<const agent::Leveled*>(instance_->agent()) != nullptr;
}

bool Applier::needs_snapshot_at_exit() const {
  return plan().logging == Logging::Inputs && has_executed_ && !is_leveled();
}

Problem Applier::try_start() {
  const Wiring& wiring = machine_->wiring();
  const MachineState& state = machine_->state();
  // A switch is followed by the latest layout, which may have attributes for the new version.
  const auto latest = box_.latest.spec.agents.find(plan().agent);
  const config::Attributes& attributes =
      (latest == box_.latest.spec.agents.end() ? wiring.agent : latest->second).attributes;
  const std::uint64_t suspect = base::text_hash(encode(attributes), code_.version);
  if (box_.hold(wiring.group, suspect) > base::Duration())
    return {Cause::HeldBack, held_back_text(box_.settings.box)};
  const bool logs_inputs = plan().logging == Logging::Inputs;
  Instance trial(plan(), box_.settings.find_kind(wiring.agent.type), [](std::string_view) {});
  if (logs_inputs) trial.load(instance_->snapshot());
  box_.quarantine.enter({wiring.group, suspect, 0});
  const Step step = trial.run(Boot{attributes, machine_->disk(), state.incarnation, state.level},
                              state.timestamp.time);
  box_.quarantine.leave();
  if (step.end != Step::End::Normal)
    return {Cause::CannotStart, step.failure.empty() ? "crashed" : step.failure};
  if (logs_inputs != (dynamic_cast<const agent::Snapshotting*>(trial.agent()) != nullptr))
    return {Cause::CannotStart, "only one of the two versions is Snapshotting"};
  return {};
}

Step Applier::step_agent(const Input& input, const Machine& machine) {
  base::check(machine.state().version == code_.version,
              "only the version that the log has switched to steps an agent");
  const GroupId group = machine_->wiring().group;
  instance_->set_served_slots(machine.wiring().served_slots);
  const auto* boot = std::get_if<Boot>(&input);
  if (boot && plan().logging != Logging::Inputs) {
    attributes_ = base::text_hash(encode(boot->attributes));
    is_held_back_ = box_.hold(group, attributes_) > base::Duration();
    if (is_held_back_) {
      instance_->discard();
      return Step::failed(Cause::HeldBack, held_back_text(box_.settings.box) +
                                               "; `ovid apply` can change its attributes");
    }
  }
  box_.quarantine.enter({group, attributes_, machine_->state().steps, handler_of(input)},
                        machine.delivering());
  const bool is_timed = plan().logging != Logging::Inputs;
  const base::Duration began = is_timed ? box_.clocks.own().monotonic : base::Duration();
  Step step = instance_->run(input, machine.state().timestamp.time);
  box_.quarantine.leave();
  if (is_timed)
    step.cost = std::chrono::floor<std::chrono::microseconds>(
        std::max(box_.clocks.own().monotonic - began, base::Duration()));
  if (box_.settings.observer) step.cost = box_.settings.observer->cost_of(machine, step);
  box_.turn_cost += step.cost;
  return step;
}

/// The machine's current step.
Step Applier::take_step(const Input& input) {
  Step step = step_agent(input);
  if (tracer_) tracer_->describe(*machine_, instance_->agent(), input, step);
  return step;
}

void Applier::resume() {
  base::check(!warm() && !is_ahead(), "only a discarded agent is resumed");
  step_agent(machine_->boot());
  for (const auto& [route, agents] : machine_->state().channels.reach())
    if (agents > 0 && warm()) step_agent(agent::Reach{{route}, agents});
}

void Applier::apply(std::string_view command, Outputs* out, bool recovering) {
  ++position_.next;
  if (command.empty()) return;
  const auto part = decode_stored<Part>(command);
  if (part.parent != position_.part) return box_.count_state("batch of a former leader voided");
  position_.part = part.id;
  if (part.first) position_.partial.clear();
  if (!part.first || !part.last) position_.partial += part.bytes;
  if (!part.last) return box_.count_state("batch spans several slots");

  const bool has_run = is_ahead() && ahead_.front() == part.id;
  if (has_run) {
    ahead_.pop_front();
  } else if (is_ahead()) {
    ahead_.clear();
    if (tracer_) tracer_->forget();
    instance_->discard();
  }
  if (tracer_) tracer_->set_replaying(recovering);
  follows_other_code_ = part.code_hash != code_.hash;
  const std::string joined = std::exchange(position_.partial, {});
  apply_batch(part.first ? part.bytes : joined, !has_run && !recovering, out);
}

void Applier::apply_batch(std::string_view batch, bool runs_agent, Outputs* out) {
  for (base::FieldReader from(batch); from.more();) {
    const std::string_view text = from.string();
    const auto entry = decode_stored<Entry>(text);
    apply_entry({position_.next - 1, text, entry, from.string()}, runs_agent, out);
    if (const auto* change = std::get_if<ChangeVoters>(&entry)) {
      position_.voters = change->voters;
      base::check(position_.epoch < position_.next, "an epoch has at least one slot");
      position_.epoch = position_.next;
    }
  }
}

bool Applier::defer(paxos::Slot slot, std::string_view text, const SwitchVersion* next) {
  if (plan().logging != Logging::Inputs) return false;
  // Code that cannot start where the leader's could must not go on from there alone.
  if (!is_deferring() && has_logged_version() &&
      (!next || next->code_hash == code_.hash || machine_->state().phase == Phase::New ||
       try_start().cause == Cause::None))
    return false;
  if (!is_deferring()) {
    needed_version_ = logged_version_;
    box_.count_state("inputs left to another version");
  }
  deferred_bytes_ += execution_.deferred.emplace_back(slot, text).second.size();
  return true;
}

void Applier::apply_entry(const LoggedEntry& logged, bool runs_agent, Outputs* out) {
  const Entry& entry = logged.entry;
  if (const auto* raise = std::get_if<RaiseLevel>(&entry))
    require_level("the log of " + plan().agent, raise->level, box_.settings.levels);
  const auto* next = std::get_if<SwitchVersion>(&entry);
  if (next) logged_version_ = next->version;
  if (defer(logged.slot, logged.text, next)) return;
  base::FieldReader transcript(logged.transcript);
  std::span<const Request> calls;  // that are still to come, unless the machine skips some
  if (const auto* requests = std::get_if<Requests>(&entry)) calls = requests->calls;
  const Machine::RunStep run = [&](const Input& input) {
    instance_->prefetch(calls);
    if (!calls.empty()) calls = calls.subspan(1);
    Step step = plan().logging == Logging::Effects ? follow(input, transcript, runs_agent)
                                                   : take_step(input);
    track_timers(input, step);
    for (const Operation& each : step.operations)
      if (each.is_notice()) notices_.add(each.text, box_.now());
    if (step.end == Step::End::Failure &&
        (std::holds_alternative<const Import*>(input) || std::holds_alternative<Drop>(input)))
      record_move_failure(text_of(input) + " " + step.failure);
    if (box_.settings.observer) box_.settings.observer->stepped(*machine_, input, step, false);
    return step;
  };
  machine_->apply(entry, run, out, tracer());
  has_executed_ = true;
  if (box_.settings.observer) box_.settings.observer->applied(*machine_);
  if (next && plan().logging == Logging::Inputs) extend_lineage();
  if (next && !has_logged_version()) instance_->discard();
}

/// The leader's step counts. This copy of the agent takes it too, to keep its volatile state.
Step Applier::follow(const Input& input, base::FieldReader& transcript, bool runs_agent) {
  Step logged;
  codec::take(transcript, logged);
  if (!transcript.ok()) throw std::runtime_error("the log of " + plan().agent + " lacks a step");
  if (logged.cause == Cause::HeldBack) {  // the leader has not run this step either
    if (runs_agent) instance_->discard();
    return logged;
  }
  if (!runs_agent || !has_logged_version() || !(warm() || std::holds_alternative<Boot>(input)))
    return logged;
  // Its state would differ from that of an agent that resumes from what the other code has saved.
  if (follows_other_code_ && !has_volatile_state()) {
    instance_->discard();
    return logged;
  }
  const Step own = take_step(input);
  if (is_held_back_ || own.digest() == logged.digest()) return logged;
  instance_->discard();
  if (divergence_.empty() && !follows_other_code_) {
    divergence_ = fmt::format(
        "is not deterministic: at step {} (\"{}\"), the replica on box {} {}",
        machine_->state().steps, text_of(input), box_.settings.box,
        own.failure.empty() ? "had other effects than the leader" : "alone " + own.failure);
    note(base::Severity::Error, divergence_);
  }
  return logged;
}

void Applier::track_timers(const Input& input, const Step& step) {
  const auto cancel = [this](agent::TimerId id) {
    timers_.cancel(id);
    firing_.erase(id);
  };
  if (std::holds_alternative<Boot>(input)) timers_ = {};
  if (const auto* fired = std::get_if<agent::Timer>(std::get_if<agent::Event>(&input)))
    cancel(fired->id);
  std::uint64_t ordinal = 0;
  for (const Operation& each : step.operations) {
    if (each.kind != Operation::Kind::Timer && each.kind != Operation::Kind::Cancel) continue;
    const agent::TimerId id{static_cast<std::uint32_t>(each.id)};
    cancel(id);
    if (each.kind == Operation::Kind::Cancel) continue;
    base::Duration duration = box_.between(base::Duration(each.min), base::Duration(each.max));
    if (Observer* observer = box_.settings.observer)
      duration = observer->timer_duration(*machine_, each, ordinal++, duration);
    timers_.set(id, box_.now() + std::max(base::Duration(1), duration));
  }
}

std::optional<Fire> Applier::take_due_timer() {
  const auto& pending = machine_->state().timers;
  while (const auto id = timers_.pop_due(box_.now())) {
    if (!pending.contains(*id)) continue;
    firing_.insert(*id);
    return Fire{*id, pending.at(*id).serial};
  }
  return std::nullopt;
}

void Applier::prepare_to_lead() {
  for (const agent::TimerId id : std::exchange(firing_, {})) timers_.set(id, box_.now());
  if (tracer_) tracer_->forget();
  if (!std::exchange(ahead_, {}).empty()) instance_->discard();
  if (!warm() && has_logged_version() && machine_->state().phase == Phase::Running &&
      !has_volatile_state())
    resume();
}

bool Applier::has_volatile_state() const {
  return box_.settings.find_kind(machine_->wiring().agent.type)->traits.volatile_state;
}

Version Applier::configured() const {
  const Layout& applied = machine_->wiring().layout;
  const Layout& latest = box_.latest;
  if (applied.version >= latest.version || plan().agent == kController) return applied.version;
  if (const std::pair versions(applied.version, latest.version); compared_ != versions) {
    compared_ = versions;
    const bool has_news = differ(applied, layout_for(latest, machine_->wiring().group));
    configured_ = has_news ? applied.version : latest.version;
  }
  return configured_;
}

void Applier::record_move_failure(std::string failure) {
  move_failure_ = std::move(failure);
  move_failed_in_ = machine_->wiring().layout.version;
}

std::string Applier::move_problem() const {
  const Layout& layout = machine_->wiring().layout;
  const bool lasts =
      !machine_->state().obsolete.empty() || (layout.move && layout.version == move_failed_in_);
  return lasts && !move_failure_.empty() ? "cannot move slots: " + move_failure_ : "";
}

Image Applier::image() const {
  Image image = plan().logging == Logging::Inputs ? instance_->snapshot() : machine_->disk();
  image.slots = plan().slots;
  image.level = machine_->state().level;
  image.ports = machine_->state().calls.borrowed_ports();
  image.time = machine_->state().timestamp.time;
  image.uses_time = machine_->state().uses_time;
  image.version = machine_->state().version;
  image.scripts_off = machine_->refuses_scripts();
  return image;
}

base::Rope Applier::snapshot() const {
  Image state = image();
  return with_header(
      {position_, machine_->wiring().layout, machine_->state(), state.has_checkpoint, execution_},
      std::move(state.values));
}

std::size_t Applier::state_bytes() const {
  return plan().logging == Logging::Inputs ? instance_->state_bytes() : machine_->disk_bytes();
}

void Applier::note(base::Severity severity, const std::string& text) const {
  const Wiring& wiring = machine_->wiring();
  box_.perform(agent::Note{severity, wiring.layout.group_name(wiring.group) + ": " + text});
}

}  // namespace ovid::cluster
