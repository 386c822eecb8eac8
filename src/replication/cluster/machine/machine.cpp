#include "replication/cluster/machine/machine.hpp"

#include <algorithm>
#include <initializer_list>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kUnknownRoutesMax = 16;
constexpr std::size_t kOperationOverheadBytes = 16;

/// All that the machine does differently at different levels. Everything else that is new depends
/// on fields that older entries lack.
struct Rules {
  /// Once the logged effects of an entry have this size, it delivers nothing more.
  std::size_t entry_effect_bytes_max;
  /// Shorter results do not count towards the limit of a session, so that two programs which word
  /// an error differently admit the same calls.
  std::size_t counted_result_bytes_min;
  bool limits_cost;  ///< to kStepsCostMax
  /// They may be for the imported keys, like those that the former owner has yet to deliver.
  bool holds_messages_of_imports;
  /// Then no session is `expected` after it.
  bool first_start_ends_sessions;
};

Rules rules_of(Level level) {
  if (level == kFirstLevel)
    return {.entry_effect_bytes_max = std::numeric_limits<std::size_t>::max(),
            .counted_result_bytes_min = 0,
            .limits_cost = false,
            .holds_messages_of_imports = false,
            .first_start_ends_sessions = true};
  return {.entry_effect_bytes_max = std::size_t{1} << 20,
          .counted_result_bytes_min = 512,
          .limits_cost = true,
          .holds_messages_of_imports = true,
          .first_start_ends_sessions = false};
}

bool passes_pause(const Wiring& wiring, std::string_view request) {
  const auto passes = wiring.find_kind(wiring.agent.type)->passes_pause;
  return passes && passes(request);
}

/// Operators type these names, so every release must compute them alike.
std::uint64_t hash_of(std::initializer_list<std::uint64_t> numbers) {
  std::uint64_t hash = 0;
  for (const std::uint64_t number : numbers) hash = base::text_hash({}, hash ^ number);
  return hash | 1;
}

}  // namespace

std::uint64_t name_of(const Requests& requests, const Request& call) {
  return hash_of({requests.group, requests.incarnation, requests.session, call.number});
}

std::uint64_t name_of(const Packet& packet, const Numbered& message) {
  return hash_of({packet.group, packet.from, packet.sender.life, 0, message.number});
}

bool exhausts_budget(base::Duration cost, Level level) {
  return cost >= kStepsCostMax && rules_of(level).limits_cost;
}

base::Incarnation successor_of(base::Incarnation incarnation) {
  return {base::text_hash("restart", incarnation.value) | 1};
}

Machine::Machine(std::shared_ptr<const Wiring> wiring, MachineState state, Image disk)
    : wiring_(std::move(wiring)),
      state_(std::move(state)),
      table_(is_keyed() ? table::Table(disk.values) : table::Table()),
      disk_(is_keyed() ? Image() : std::move(disk)),
      disk_bytes_(base::size_of(disk_.values)) {
  state_.channels.rewire(nullptr, *wiring_, state_.life);
}

void Machine::load_value(base::Bytes value) {
  if (is_keyed()) return table_.load_page(value.view());
  disk_bytes_ += value.size();
  disk_.values.push_back(std::move(value));
}

bool Machine::apply(const Entry& entry, const RunStep& run, Outputs* out, Tracer* tracer,
                    std::uint64_t batch) {
  const Version configured = wiring_->layout.version;
  const bool is_new = state_.phase == Phase::New;
  run_ = &run;
  out_ = out;
  tracer_ = tracer;
  effect_bytes_ = 0;
  discards_.clear();
  // A leader that logs effects knows the cost before it proposes, and ends the batch itself.
  const auto* requests = std::get_if<Requests>(&entry);
  base::Duration* const spent = requests && !logs_effects(wiring_->plan.logging)
                                    ? &batch_costs_.spent_by(requests->box, batch, state_.level)
                                    : nullptr;
  cost_ = spent ? *spent : base::Duration();
  is_complete_ = true;
  const base::Incarnation before = state_.incarnation;
  std::visit([this](const auto& each) { this->on(each); }, entry);
  if (spent) *spent = cost_;
  delivering_ = 0;
  tell_reach();
  state_.channels.route(*wiring_, discards_);
  if (state_.phase == Phase::Draining && state_.channels.drained()) {
    exit_if_interactive();
    restart("crashed");
  }
  base::check(is_new || wiring_->layout.version >= configured, "layouts are applied in order");
  base::check(is_new || state_.phase != Phase::New, "a group is new only once");
  base::check(state_.phase != Phase::Stopped || state_.cause != Cause::None, "a stop has a reason");
  if (out_ && state_.incarnation != before && !std::holds_alternative<Packet>(entry))
    for (const auto& [peer, name] : wiring_->peers) out_->packets.insert(peer);
  if (out_)
    for (const auto& [discard, count] : discards_) out_->discards[discard] += count;
  return is_complete_;
}

void Machine::share_table(table::Table equal) {
  for (table::Space space = 0; space < table::kSpaces; ++space)
    base::check(equal.usage(space).changes == table_.usage(space).changes &&
                    equal.usage(space).bytes == table_.usage(space).bytes,
                "a shared table has had the same changes");
  table_ = std::move(equal);
}

bool Machine::has_room() {
  is_complete_ = !logs_effects(wiring_->plan.logging) ||
                 (effect_bytes_ < rules_of(state_.level).entry_effect_bytes_max && !is_costly());
  return is_complete_;
}

bool Machine::is_costly() const {
  return exhausts_budget(cost_, state_.level);
}

std::optional<Result> Machine::refusal(const Request& call) const {
  if (wiring_->redirects(call.slots, call.routed)) return Result{Outcome::Redirected};
  if (state_.phase == Phase::Stopped)
    return Result{Outcome::NotExecuted, wiring_->plan.agent + " " + state_.problem};
  return std::nullopt;
}

void Machine::on(const Requests& requests) {
  if (!state_.calls.accept(requests, results())) return;
  for (const Request& call : requests.calls) {
    // The box sends these again.
    if (call.routed > wiring_->layout.version || state_.phase == Phase::New ||
        state_.phase == Phase::Draining)
      return;
    if (!has_room()) return;
    // Only a leader that runs ahead of the log can add the entry again.
    if (is_costly()) return state_.calls.refuse(requests.box, results());
    delivering_ = name_of(requests, call);
    const std::uint64_t executed = state_.calls.sessions().at(requests.box).executed;
    const base::Duration cost_before = cost_;
    if (!state_.calls.admit(requests.box, call.number, results(),
                            rules_of(state_.level).counted_result_bytes_min))
      continue;
    deliver_call(requests.box, call, executed);
    if (!is_complete_) return;
    if (out_ && is_keyed() && wiring_->find_kind(wiring_->agent.type)->is_internal(call.text))
      state_.calls.report_cost(requests.box, call.number, cost_ - cost_before, results());
  }
}

void Machine::deliver_call(BoxNumber box, const Request& call, std::uint64_t executed) {
  CallTable& calls = state_.calls;
  if (auto result = refusal(call))
    return calls.finish(box, call.number, *std::move(result), results());
  if (wiring_->plan.paused && !passes_pause(*wiring_, call.text))
    return calls.finish(
        box, call.number,
        {Outcome::NotExecuted, wiring_->plan.agent + " is paused; see `ovid status`"}, results());
  if (const auto port = calls.borrow(box, call, wiring_->reserved_ports)) {
    base::check(state_.phase == Phase::Running, "only a running agent gets calls");
    ++state_.deliveries;
    if (tracer_) tracer_->from_caller(box);
    step(agent::Delivery{{*port}, call.text});
    if (is_complete_) return;
    --state_.deliveries;
    return calls.postpone(*port, executed, results());
  }
  calls.finish(box, call.number,
               {Outcome::NotExecuted, wiring_->plan.agent + " has too many unanswered calls"},
               results());
  if (!calls.leaks_ports()) return;
  note(base::Severity::Warning, "restarting, because unanswered calls hold all ports");
  restart("ran out of ports");
  calls.free_ports();
}

void Machine::on(const Packet& packet) {
  if (!wiring_->peers.contains(packet.from)) return;
  const base::Incarnation receiver = state_.incarnation;
  bool responds = state_.channels.meet(*wiring_, packet);
  tell_reach();
  responds |= state_.channels.acknowledge(*wiring_, packet);
  tell_reach();
  for (const Numbered& message : packet.messages) {
    responds |= packet.urgent;
    if (!has_room()) break;
    if (!state_.channels.accept(*wiring_, packet, message)) {
      responds |= packet.routed < state_.channels.oldest_accepted(*wiring_, packet.from);
      continue;
    }
    ++state_.deliveries;
    delivering_ = name_of(packet, message);
    if (tracer_) tracer_->from_peer(*this, packet, message);
    step(agent::Delivery{{message.port}, message.text});
  }
  // Waiting for the heartbeat paces an agent that fails in every session.
  if (out_ && responds && receiver == state_.incarnation) out_->packets.insert(packet.from);
}

void Machine::on(const Datagram& datagram) {
  if (!wiring_->accepts_datagram(datagram.slots)) return;
  ++state_.deliveries;
  if (tracer_)
    tracer_->from_peer(*this, {.from = datagram.from, .sender = {datagram.life}},
                       {datagram.number});
  step(agent::Delivery{{datagram.port}, datagram.text});
}

void Machine::on(const Fire& fire) {
  const auto timer = state_.timers.find(fire.id);
  if (timer == state_.timers.end() || timer->second.serial != fire.serial) return;
  auto fired = state_.timers.extract(timer);
  step(agent::Timer{fire.id});
  if (!is_complete_) state_.timers.insert(std::move(fired));
}

void Machine::on(const TerminalInput& input) {
  if (input.line) ++state_.deliveries;
  if (input.line)
    step(agent::Line{agent::kTerminal, *input.line});
  else
    step(agent::ClientGone{agent::kTerminal});
}

void Machine::on(const Expire& expire) {
  if (wiring_->peers.contains(expire.peer)) state_.channels.expire(*wiring_, expire.peer);
}

void Machine::on(const Restart& restart) {
  state_.incarnation = restart.incarnation;
  this->restart("was restarted");
  drop_obsolete();
}

void Machine::on(const Import& import) {
  const std::optional<SlotMove>& move = wiring_->layout.move;
  const bool is_wanted = wiring_->awaits_import(import.move, state_.imported);
  if (is_wanted && import.first) abandon_import();  // that of an earlier leader
  if (import.first) drop_obsolete();
  if (!is_wanted || (!import.first && state_.importing != move)) return;
  if (std::exchange(state_.inherited, move->id) != move->id)
    state_.calls.inherit_ports(import.ports, move->slots, results());
  state_.importing = move;
  state_.import_position = import.next_position();
  if (import.time) state_.timestamp.follow_exporter(*import.time);
  if (!state_.obsolete.empty()) return abandon_import();
  if (is_keyed())
    for (const std::string_view page : import.pieces) table_.merge(page);
  if (!step(&import)) return abandon_import();
  state_.deliveries += import.pieces.size();
  if (!import.last) return;
  state_.importing.reset();
  state_.held = with(state_.held, move->slots);
  state_.imported = move->id;
}

void Machine::abandon_import() {
  if (const auto move = std::exchange(state_.importing, std::nullopt))
    state_.obsolete = with(state_.obsolete, move->slots);
}

void Machine::on(const Configure& configure) {
  // Founders may have built their first snapshots from different layouts, so a new group forgets
  // all that depends on them.
  const bool is_first = state_.phase == Phase::New && wiring_->plan.agent != kController;
  if (!is_first && configure.layout.version <= wiring_->layout.version) return;
  const auto before = wiring_;
  wiring_ = std::make_shared<const Wiring>(configure.layout, before->group, before->find_kind);
  if (is_first) {
    state_.held = wiring_->plan.slots;
    state_.channels = {};
    return state_.channels.rewire(nullptr, *wiring_, state_.life);
  }
  state_.channels.rewire(before.get(), *wiring_, state_.life);
  if (needs_restart(before->agent, wiring_->agent)) {
    state_.failures = {};
    restart("was reconfigured");
  }
  follow_slots();

  const std::optional<SlotMove>& handover = wiring_->layout.handover;
  if (handover && handover->to == wiring_->group)
    state_.channels.hold();
  else if (!wiring_->layout.move || wiring_->layout.move != before->layout.move)
    state_.channels.release();
  if (wiring_->plan.fenced || (handover && handover->from == wiring_->group))
    state_.channels.mark();
}

/// Drops what the group neither owns nor is about to.
void Machine::follow_slots() {
  if (state_.importing != wiring_->layout.move) abandon_import();
  SlotSet needed = wiring_->held_slots(state_.imported);
  for (const agent::SlotRange slots : without(state_.held, needed))
    state_.obsolete = with(state_.obsolete, slots);
  state_.held = std::move(needed);
  drop_obsolete();
}

void Machine::on(const RaiseLevel& raise) {
  if (raise.level <= state_.level) return;
  state_.level = raise.level;
  state_.calls.spread_ports(wiring_->group);
  step(raise);
}

void Machine::on(const SwitchVersion& next) {
  base::check(next.version > state_.version, "the version of an agent only rises");
  state_.version = next.version;
  state_.failures = {};
  if (state_.phase == Phase::New) return;
  state_.phase = Phase::Stopped;
  state_.cause = Cause::Switching;
  state_.problem = fmt::format("{}{}", kSwitching, next.version);
  note(base::Severity::Info, fmt::format("switching to version {}", next.version));
}

void Machine::on(const Timestamp& timestamp) {
  state_.timestamp.advance(timestamp);
}

void Machine::record_use_of_time(const Input& input) {
  state_.uses_time = true;
  state_.timestamp.record_use();
  if (out_ && !std::holds_alternative<Boot>(input) &&
      !std::get_if<agent::Timer>(std::get_if<agent::Event>(&input)))
    out_->asked_time = true;
}

void Machine::drop_obsolete() {
  while (!state_.obsolete.empty() && step(Drop{state_.obsolete.back()})) {
    table_.drop(state_.obsolete.back());
    state_.obsolete.pop_back();
  }
}

void Machine::tell_reach() {
  // The agent is told once the fence is lifted, or the group is resumed.
  if (wiring_->plan.fenced || wiring_->plan.paused) return;
  while (const auto reach = state_.channels.next_reach(*wiring_)) {
    std::erase_if(overflowed_, [this](const auto& name) { return state_.channels.reaches(name); });
    step(*reach);
  }
}

bool Machine::step(const Input& input) {
  if (state_.phase != Phase::Running) return false;
  ++state_.steps;
  datagrams_ = 0;
  Step done = (*run_)(input);
  state_.digest = done.digest(state_.digest);
  cost_ += done.cost;
  if (done.asked_time) record_use_of_time(input);
  if (done.end == Step::End::Postponed) {
    base::check(is_keyed(), "only the log of a keyed agent has postponed steps");
    return is_complete_ = false;
  }
  if (tracer_) tracer_->begin(*this, input, done);
  for (Operation& each : done.operations) {
    effect_bytes_ += each.text.size() + kOperationOverheadBytes;
    const bool sends = each.kind == Operation::Kind::Send || each.kind == Operation::Kind::SendOne;
    if (sends && rules_of(state_.level).holds_messages_of_imports &&
        std::holds_alternative<const Import*>(input))
      state_.channels.hold();
    perform(std::move(each));
  }
  if (tracer_) tracer_->end(done);
  if (const auto* event = std::get_if<agent::Event>(&input))
    state_.failures.record(FailureStreaks::source_of(*event), done);
  if (done.end == Step::End::Normal) return true;

  if (out_ && done.is_discarded()) ++out_->failed_steps;
  const std::string why = done.end == Step::End::Failure ? done.failure : "crashed";
  if (std::holds_alternative<Boot>(input)) {
    state_.phase = Phase::Stopped;
    state_.cause = Cause::CannotStart;
    const std::string problem = kCannotStart + why;
    if (std::exchange(state_.problem, problem) != problem) note(base::Severity::Error, problem);
  } else if (done.end == Step::End::CrashWhenSent) {
    state_.phase = Phase::Draining;
  } else {
    note(base::Severity::Error, fmt::format("restarting after \"{}\": {}", text_of(input), why));
    if (done.end == Step::End::Crash) exit_if_interactive();
    restart(why);
  }
  return false;
}

void Machine::restart(const std::string& why) {
  state_.calls.fail_open_calls(wiring_->plan.agent + " " + base::truncated(why, 1000), results());
  if (state_.phase != Phase::New || rules_of(state_.level).first_start_ends_sessions)
    state_.channels.reset(*wiring_);
  overflowed_.clear();
  state_.timers.clear();
  state_.incarnation = successor_of(state_.incarnation);
  state_.phase = Phase::Running;
  if (!step(boot())) return;
  state_.cause = Cause::None;
  state_.problem.clear();
}

/// That is how such an agent ends its box at the end of the input.
void Machine::exit_if_interactive() {
  if (out_ && wiring_->find_kind(wiring_->agent.type)->interactive)
    out_->local.push_back({agent::CrashNode{agent::Crash::WhenSent}});
}

void Machine::perform(Operation operation) {
  const agent::TimerId timer{static_cast<std::uint32_t>(operation.id)};
  switch (operation.kind) {
    case Operation::Kind::Send:
    case Operation::Kind::SendOne:
      return send(std::move(operation));
    case Operation::Kind::Timer:
      state_.timers[timer] = {state_.steps, operation.min, operation.max};
      return;
    case Operation::Kind::Cancel:
      state_.timers.erase(timer);
      return;
    case Operation::Kind::Checkpoint:
      disk_ = {.has_checkpoint = true};
      disk_bytes_ = 0;
      [[fallthrough]];
    case Operation::Kind::Append:
      disk_bytes_ += operation.text.size();
      return disk_.values.push_back(base::Bytes::of(std::move(operation.text)));
    case Operation::Kind::Put:
    case Operation::Kind::Erase:
      return operation.write_to(table_);
    case Operation::Kind::Reply:
      if (operation.is_notice()) ++state_.notices;
      if (out_ && operation.id == agent::kTerminal.value)
        out_->local.push_back({effect_of(operation)});
      return;
    case Operation::Kind::Note:
      if (operation.counts_discards())
        return count_discards(Discard::Limit::Held, static_cast<std::uint16_t>(operation.min),
                              static_cast<std::uint64_t>(operation.max));
      return note(static_cast<base::Severity>(operation.id), operation.note_text(),
                  operation.note_fields());
  }
}

void Machine::send(Operation operation) {
  const auto id = static_cast<std::uint16_t>(operation.id);
  if (!wiring_->agent.routes.contains(id)) {
    const std::string traced = tracer_ ? operation.text : std::string();
    const bool is_reply = state_.calls.answer(id, std::move(operation.text), results());
    if (is_reply && tracer_) tracer_->replied(id, traced);
    if (!is_reply && state_.unknown_routes.size() < kUnknownRoutesMax &&
        state_.unknown_routes.insert(id).second)
      note(base::Severity::Warning,
           fmt::format("dropped a message to {}, which is neither a route nor an open call", id));
    return;
  }
  if (operation.text.size() > agent::kContentsBytesMax)
    return count_discards(Discard::Limit::Size, id, 1);
  const bool bypasses = wiring_->find_kind(wiring_->agent.type)->bypasses_channels;
  const std::vector<const RouteTarget*> targets = targets_of(operation);
  for (const RouteTarget* target : targets) {
    const std::uint64_t number = bypasses ? Datagram::number_of(state_.steps, ++datagrams_)
                                          : enqueue(*target, operation.text);
    if (tracer_) tracer_->sent(*this, target->agent, number, operation.text);
  }
  if (!targets.empty()) return;
  // A message for any one receiver has found none, perhaps because of an overflow.
  for (const RouteTarget& each : wiring_->agent.routes.at(id)) {
    if (!overflowed_.contains(each.agent)) continue;
    ++discards_[{Discard::Limit::Unacknowledged, each.agent}];
    break;
  }
}

std::uint64_t Machine::enqueue(const RouteTarget& target, const std::string& text) {
  Discards overflow;
  const std::uint64_t number = state_.channels.send(*wiring_, target, text, state_.level, overflow);
  if (number != 0) return number;
  if (overflow.empty() && overflowed_.contains(target.agent))
    ++discards_[{Discard::Limit::Unacknowledged, target.agent}];
  for (const auto& [discard, count] : overflow) {
    discards_[discard] += count;
    overflowed_.insert(discard.receiver);
  }
  return 0;
}

void Machine::count_discards(Discard::Limit limit, std::uint16_t route, std::uint64_t count) {
  if (!wiring_->agent.routes.contains(route)) return;
  if (tracer_) tracer_->noted("discarded messages: " + Discard{limit}.explanation());
  for (const RouteTarget& each : wiring_->agent.routes.at(route))
    discards_[{limit, each.agent}] += count;
}

std::vector<const RouteTarget*> Machine::targets_of(const Operation& send) const {
  std::vector<const RouteTarget*> targets;
  const bool to_all = send.kind == Operation::Kind::Send;
  for (const RouteTarget& each : wiring_->agent.routes.at(static_cast<std::uint16_t>(send.id)))
    if (to_all || state_.channels.reaches(each.agent)) targets.push_back(&each);
  if (to_all || targets.empty()) return targets;
  return {targets[static_cast<std::size_t>(send.min) % targets.size()]};
}

void Machine::note(base::Severity severity, std::string text, base::LogFields fields) {
  if (tracer_) tracer_->noted(text);
  if (out_) out_->local.push_back({agent::Note{severity, std::move(text)}, std::move(fields)});
}

}  // namespace ovid::cluster
