#include "replication/cluster/replica/applier.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/effects_executor.hpp"
#include "replication/cluster/replica/inputs_executor.hpp"
#include "replication/cluster/replica/keyed_executor.hpp"

namespace ovid::cluster {
namespace {

base::Rope with_header(const SnapshotHeader& header, base::Rope values) {
  values.insert(values.begin(), base::Bytes::of(encode(header)));
  return values;
}

std::unique_ptr<Executor> make_executor(Context& box, SavedState saved) {
  switch (saved.wiring->plan.logging) {
    case Logging::Effects:
      return std::make_unique<EffectsExecutor>(box, std::move(saved));
    case Logging::Keyed:
      return std::make_unique<KeyedExecutor>(box, std::move(saved));
    case Logging::Inputs:
      return std::make_unique<InputsExecutor>(box, std::move(saved));
    case Logging::None:
      break;
  }
  return std::make_unique<DirectExecutor>(box, std::move(saved));
}

}  // namespace

base::Rope first_snapshot(const Layout& layout, GroupId group, const Voters& voters,
                          const Image& image, std::uint64_t life) {
  const GroupPlan& plan = layout.groups.at(group);
  // The level is not the grid's: a late founder replays a log that began at a lower one.
  MachineState state{
      .life = life, .held = plan.slots, .deliveries = image.values.size(), .level = image.level};
  state.timestamp.time = image.time;
  if (plan.logging == Logging::Keyed && image.time.unix_time != base::Duration())
    state.timestamp = anchored_at_image(image.time, plan.hosts());
  state.uses_time = image.uses_time;
  state.version = image.version;
  state.calls.inherit_ports(image.ports);
  if (image.level > kFirstLevel) state.calls.spread_ports(group);       // as its level entry would
  if (plan.restored) state.obsolete = without(SlotSet(1), plan.slots);  // backed up during a move
  return with_header({{.voters = voters}, layout_for(layout, group), state, image.has_checkpoint},
                     image.values);
}

Applier::Applier(Context& box, GroupId group, base::Rope snapshot)
    : Applier(box, group, decode_stored<SnapshotHeader>(snapshot.front().view())) {
  for (base::Bytes& value : std::span(snapshot).subspan(1)) executor_->load_value(std::move(value));
  start();
}

Applier::Applier(Context& box, GroupId group, SnapshotHeader header)
    : box_(box), position_(std::move(header.position)) {
  const auto wiring =
      std::make_shared<const Wiring>(std::move(header.layout), group, box.settings.find_kind);
  require_level("the snapshot of " + wiring->plan.agent, header.state.level, box.settings.levels);
  executor_ = make_executor(
      box, {wiring, std::move(header.state), header.has_checkpoint, std::move(header.execution)});
}

void Applier::start() {
  notices_ = NoticeLog(machine().state().notices);
  for (const auto& [id, timer] : machine().state().timers)
    timers_.set(id, box_.now() + base::Duration(timer.min_ns));
  for (const auto& [slot, text] : executor_->start())
    apply_entry({slot, text, decode_stored<Entry>(text)}, base::FieldReader({}), nullptr);
}

bool Applier::is_leveled() const {
  return dynamic_cast<const agent::Leveled*>(executor_->instance().agent()) != nullptr;
}

bool Applier::needs_snapshot_at_exit() const {
  return executor_->replays_inputs() && executor_->has_executed() && !is_leveled();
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

  executor_->begin_batch({part.id, part.code_hash, recovering});
  if (Tracer* tracer = executor_->tracer()) tracer->set_replaying(recovering);
  const std::string joined = std::exchange(position_.partial, {});
  apply_batch(part.first ? part.bytes : joined, out);
}

void Applier::apply_batch(std::string_view batch, Outputs* out) {
  for (base::FieldReader from(batch); from.more();) {
    const std::string_view text = from.string();
    const auto entry = decode_stored<Entry>(text);
    apply_entry({position_.next - 1, text, entry}, base::FieldReader(from.string()), out);
    if (const auto* change = std::get_if<ChangeVoters>(&entry)) {
      position_.voters = change->voters;
      base::check(position_.epoch < position_.next, "an epoch has at least one slot");
      position_.epoch = position_.next;
    }
  }
}

void Applier::apply_entry(const LoggedEntry& logged, base::FieldReader transcript, Outputs* out) {
  const Entry& entry = logged.entry;
  if (const auto* raise = std::get_if<RaiseLevel>(&entry))
    require_level("the log of " + plan().agent, raise->level, box_.settings.levels);
  std::span<const Request> calls;  // The calls to come, unless the machine skips some.
  if (const auto* requests = std::get_if<Requests>(&entry)) calls = requests->calls;
  const Machine::RunStep run = [&](const Input& input) {
    executor_->instance().prefetch(calls);
    if (!calls.empty()) calls = calls.subspan(1);
    if (const auto* drop = std::get_if<Drop>(&input)) executor_->free_later(drop->slots);
    Step step = executor_->step(input, transcript);
    if (step.end == Step::End::Postponed) return step;
    track_timers(input, step);
    for (const Operation& each : step.operations)
      if (each.is_notice()) notices_.add(each.text, box_.now());
    if (step.end == Step::End::Failure &&
        (std::holds_alternative<const Import*>(input) || std::holds_alternative<Drop>(input)))
      record_move_failure(text_of(input) + " " + step.failure);
    if (box_.settings.observer) box_.settings.observer->stepped(machine(), input, step, false);
    return step;
  };
  executor_->execute(logged, run, out);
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
      duration = observer->timer_duration(machine(), each, ordinal++, duration);
    timers_.set(id, box_.now() + std::max(base::Duration(1), duration));
  }
}

std::optional<Fire> Applier::take_due_timer() {
  const auto& pending = machine().state().timers;
  while (const auto id = timers_.pop_due(box_.now())) {
    if (!pending.contains(*id)) continue;
    firing_.insert(*id);
    return Fire{*id, pending.at(*id).serial};
  }
  return std::nullopt;
}

std::unique_ptr<RunAhead> Applier::prepare_to_lead() {
  for (const agent::TimerId id : std::exchange(firing_, {})) timers_.set(id, box_.now());
  return executor_->begin_term();
}

Version Applier::configured() const {
  const Layout& applied = machine().wiring().layout;
  const Layout& latest = box_.latest;
  if (applied.version >= latest.version || plan().agent == kController) return applied.version;
  if (const std::pair versions(applied.version, latest.version); compared_ != versions) {
    compared_ = versions;
    const bool has_news = differ(applied, layout_for(latest, machine().wiring().group));
    configured_ = has_news ? applied.version : latest.version;
  }
  return configured_;
}

void Applier::record_move_failure(std::string failure) {
  move_failure_ = std::move(failure);
  move_failed_in_ = machine().wiring().layout.version;
}

std::string Applier::move_problem() const {
  const Layout& layout = machine().wiring().layout;
  const bool lasts =
      !machine().state().obsolete.empty() || (layout.move && layout.version == move_failed_in_);
  return lasts && !move_failure_.empty() ? "cannot move slots: " + move_failure_ : "";
}

Image Applier::image() const {
  Image image = streamed_image();
  image.values = image.rest.take_all();
  return image;
}

Image Applier::streamed_image() const {
  Image image{.has_checkpoint = executor_->has_checkpoint(), .rest = executor_->saved_values()};
  image.slots = plan().slots;
  image.level = machine().state().level;
  image.ports = machine().state().calls.borrowed_ports();
  image.time = machine().state().timestamp.time;
  image.uses_time = machine().state().uses_time;
  image.version = machine().state().version;
  image.scripts_off = machine().refuses_scripts();
  return image;
}

base::PieceStream Applier::snapshot() const {
  base::PieceStream values = with_header({position_, machine().wiring().layout, machine().state(),
                                          executor_->has_checkpoint(), executor_->execution()},
                                         {});
  values.append(executor_->saved_values());
  return values;
}

}  // namespace ovid::cluster
