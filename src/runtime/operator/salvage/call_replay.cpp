#include "runtime/operator/salvage/call_replay.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/readable_resp.hpp"
#include "agents/kvs/salvage.hpp"
#include "agents/kvs/watch_tokens.hpp"
#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"

namespace ovid::salvage {
namespace {

using cluster::SlotSet;
using cluster::Version;

/// An import that has begun and not ended. Its pieces go straight to the store, as on a replica,
/// until there is reason to doubt them. The later ones are held back, and mended at the end.
struct Incoming {
  bool holds_back() const { return !held.empty(); }
  void begin_holding() { held.resize(std::max<std::size_t>(held.size(), 1)); }
  void skip_missing_pieces() {
    begin_holding();
    held.emplace_back();
    is_damaged = true;
  }

  Version move = 0;
  std::optional<agent::SlotRange> slots{};      ///< unknown if the layout of the move is lost
  std::uint64_t position = 0;                   ///< of the next piece; 0 if it is unknown
  std::optional<base::Duration> exported_at{};  ///< tells two exports of one move apart
  bool follows_gap = false;                     ///< log entries are lost since the last piece
  bool is_damaged = false;                      ///< pieces may be missing
  Runs held{};                                  ///< the first run continues what the store has
  // The time of both shards at the first piece that is held back, for converting deadlines.
  std::optional<agent::StepTime> exporter_time{};
  agent::StepTime own_time{};
};

/// The piece that says how many keys a move has; none below kLabeledLevel, or if it is lost.
base::Rope count_piece_of(Version move, std::span<const Batch> batches) {
  base::Rope found;
  for (const Batch& batch : batches)
    for (const cluster::Entry& entry : batch.entries)
      if (const auto* import = std::get_if<cluster::Import>(&entry); import && import->move == move)
        for (const std::string_view piece : import->pieces)
          if (agents::PieceHeader(piece).kind == agents::PieceHeader::Kind::Count)
            found = {base::Bytes(nullptr, piece)};
  return found;
}

class CallReplay {
 public:
  CallReplay(const Rebuilding& task, cluster::Applier& applier, const ReplayedLog& log)
      : task_(task),
        log_(log),
        store_(applier.executor().instance()),
        senders_(applier.machine(), log.batches.subspan(log.applied)),
        shard_(shard_of(applier)),
        may_differ_(log.follows_mended) {
    adopt(applier.machine());
    watches_.load(std::exchange(shard_.image.values, {}));
    for (const auto& [version, layout] : task.grid.layouts) note_resharding(layout);
    for (const Batch& batch : log.batches.subspan(log.applied))
      for (const cluster::Entry& entry : batch.entries)
        if (const auto* next = std::get_if<cluster::Configure>(&entry)) {
          note_resharding(next->layout);
          logged_layouts_.insert(next->layout.version);
        }
  }

  Shard replay() {
    for (const Batch& batch : log_.batches.subspan(log_.applied)) apply(batch);
    shard_.image = image_of(shard_.image.slots);
    if (incoming_) shard_.partial_import = take_partial_import();
    if (const std::uint64_t calls = shard_.report.unapplied_calls; calls > 0)
      warn(fmt::format("{} could not be applied, because what a lost entry did is unknown",
                       base::counted(calls, "call")));
    if (!first_group_miss_.empty())
      warn("a change of a consumer group may be lost, which this call needs: " + first_group_miss_);
    return std::move(shard_);
  }

 private:
  void warn(const std::string& text) { shard_.report.warnings.push_back(task_.name + ": " + text); }

  cluster::Image image_of(SlotSet slots) const {
    cluster::Image image = shard_.image;
    image.slots = std::move(slots);
    image.has_checkpoint = store_.has_checkpoint();
    image.values = store_.saved_values().take_all();
    image.time = timestamp_.time;
    return image;
  }

  void adopt(const cluster::Machine& machine) {
    const cluster::MachineState& state = machine.state();
    rewire(machine.wiring().layout);
    is_new_ = state.phase == cluster::Phase::New;
    configured_ = is_new_ ? 0 : wiring_->layout.version;
    incarnation_ = state.incarnation;
    timestamp_ = state.timestamp;
    steps_ = state.steps;
    timer_serial_ = state.timers.empty() ? steps_ + 1 : state.timers.begin()->second.serial;
    obsolete_ = state.obsolete;
    imported_ = state.imported;
    if (!state.importing) return;
    incoming_ = {state.importing->id, state.importing->slots, state.import_position};
    if (!log_.follows_mended) return;
    incoming_->begin_holding();
    incoming_->is_damaged = true;
  }

  void apply(const Batch& batch) {
    const cluster::Level level = shard_.image.level;
    const agent::StepTime time = timestamp_.time;
    ++batches_;
    if (batch.follows_gap) bridge_gap(batch);
    for (const cluster::Entry& entry : batch.entries)
      std::visit([this](const auto& each) { this->on(each); }, entry);
    base::check(shard_.image.level >= level && timestamp_.time.unix_time >= time.unix_time &&
                    timestamp_.time.elapsed >= time.elapsed,
                "the level and the time of a salvaged shard never decrease");
    base::check(cluster::without(shard_.served, shard_.image.slots).empty() || is_new_,
                "a salvaged shard serves only slots that it holds");
    base::check(!incoming_ || incoming_->move != imported_, "an import ends once");
    base::check(!incoming_ || incoming_->holds_back() ||
                    (incoming_->slots && !incoming_->follows_gap && !incoming_->is_damaged),
                "only the pieces of an intact import go straight to the store");
  }

  // There is a handler for each kind of entry, as in cluster::Machine, so a new kind does not
  // compile until it has one here.

  void on(const cluster::Requests& requests) {
    senders_.meet(requests);
    deliver(calls_in(requests), costs_.spent_by(requests.box, batches_, shard_.image.level));
  }
  void on(const cluster::Packet& packet) {
    base::Duration unlimited{};
    deliver(calls_in(packet), unlimited);
  }
  void on(const cluster::Datagram& datagram) {
    if (!is_new_ && wiring_->accepts_datagram(datagram.slots))
      step(agent::Delivery{{datagram.port}, datagram.text});
  }
  /// The store has one timer. A later step that sets it again makes an earlier Fire void.
  void on(const cluster::Fire& fire) {
    if (fire.serial < timer_serial_) return;
    steps_ = std::max(steps_, fire.serial);
    timer_serial_ = fire.serial + 1;
    step(agent::Timer{fire.id});
  }
  void on(const cluster::Restart& restart) {
    incarnation_ = restart.incarnation;
    is_new_ = false;
    start();
    drop_obsolete();
  }
  void on(const cluster::Configure& next) {
    configure(next.layout);
    doubtful_below_ = 0;
    may_lack_layout_ = false;
  }
  void on(const cluster::RaiseLevel& raise) {
    cluster::require_level("the log of " + task_.name, raise.level);
    if (raise.level <= shard_.image.level) return;
    shard_.image.level = raise.level;
    if (store_.warm()) step(raise);
  }
  /// After a gap, the time may have run ahead of the replicas'.
  void on(cluster::Timestamp next) {
    next.time.elapsed = std::max(next.time.elapsed, timestamp_.time.elapsed);
    timestamp_.advance(next);
  }
  void on(const cluster::SwitchVersion& next) { shard_.image.version = next.version; }
  // These do not change the data: the store ignores its terminal, the next Packet shows that a
  // session has ended, and a restored group has new voters.
  void on(const cluster::TerminalInput& /*input*/) {}
  void on(const cluster::Expire& /*expire*/) {}
  void on(const cluster::ChangeVoters& /*change*/) {}

  void on(const cluster::Import& import) {
    if (may_differ_ && import.move > configured_) catch_up(import.move);
    const bool is_awaited = wiring_->awaits_import(import.move, imported_);
    const bool lacks_layout = may_differ_ && import.move > configured_ && import.move != imported_;
    const bool continues = !import.first && incoming_ && incoming_->move == import.move;
    const bool is_wanted =
        (is_awaited || lacks_layout) && (import.first || continues || may_differ_);
    if (is_wanted && !continues) begin_import(import, is_awaited);
    if (import.first) drop_obsolete();
    if (!is_wanted) return;
    if (import.time) timestamp_.follow_exporter(*import.time);
    take_pieces(import);
    if (import.last) finish_import(true);
  }

  // The agent.

  cluster::Step run(const cluster::Input& input, agent::StepTime time, std::uint64_t call = 0) {
    store_.set_served_slots(shard_.served);
    task_.box.quarantine.enter({task_.group}, call);
    cluster::Step done = store_.run(input, time);
    task_.box.quarantine.leave();
    ++steps_;
    for (const cluster::Operation& each : done.operations)
      if (each.kind == cluster::Operation::Kind::Timer) timer_serial_ = steps_;
    shard_.image.uses_time |= done.asked_time;
    if (done.asked_time) timestamp_.record_use();
    return done;
  }

  void start() {
    incarnation_ = cluster::successor_of(incarnation_);
    timer_serial_ = steps_ + 1;
    const cluster::Step done = run(cluster::Boot{wiring_->agent.attributes,
                                                 {},
                                                 incarnation_,
                                                 shard_.image.level,
                                                 shard_.image.scripts_off},
                                   timestamp_.time);
    if (!store_.warm()) throw std::runtime_error(task_.name + " cannot start: " + done.failure);
  }

  /// Starts the store first if its Restart is lost.
  cluster::Step step(const cluster::Input& input, std::uint64_t call = 0) {
    if (!store_.warm()) start();
    cluster::Step done = run(input, timestamp_.time, call);
    if (done.end != cluster::Step::End::Normal) start();
    return done;
  }

  void drop_obsolete() {
    for (; !obsolete_.empty(); obsolete_.pop_back()) step(cluster::Drop{obsolete_.back()});
  }

  // Layouts.

  void bridge_gap(const Batch& batch) {
    may_differ_ = true;
    is_new_ = false;
    watches_.skip_gap();
    if (incoming_) {
      incoming_->follows_gap = true;
      incoming_->begin_holding();
    }
    on(cluster::RaiseLevel{batch.level});
    may_lack_layout_ = !batch.label;
    const auto next = logged_layouts_.upper_bound(configured_);
    Version reached = next == logged_layouts_.end() ? ~Version{0} : *next - 1;  // at most
    if (batch.label) {
      // The anchors are unknown. Any one of them lets the following timestamps count.
      if (batch.label->time)
        on(cluster::Timestamp{.time = *batch.label->time, .anchors = {{0, {}}}, .is_fresh = true});
      reached = labeled_ = batch.label->configured;
      catch_up(reached);
    }
    doubtful_below_ = *std::prev(reshardings_.upper_bound(reached));
  }

  void note_resharding(const cluster::Layout& layout) {
    if (const auto plan = layout.groups.find(task_.group); plan != layout.groups.end())
      reshardings_.insert(plan->second.resharded);
  }

  void catch_up(Version version) {
    if (const auto layout = stored_layout(task_, version)) configure(*layout);
  }

  void rewire(const cluster::Layout& layout) {
    wiring_ = std::make_unique<cluster::Wiring>(layout, task_.group, task_.box.settings.find_kind);
  }

  void configure(const cluster::Layout& next) {
    if (next.version <= configured_) return;
    const SlotSet& owned = next.groups.at(task_.group).slots;
    if (incoming_ && next.version > incoming_->move &&
        (!next.move || next.move->id != incoming_->move)) {
      const bool was_aborted = cluster::without(owned, shard_.image.slots).empty();
      was_aborted ? abandon_import() : finish_import(false);
    }
    const cluster::AgentSpec before = wiring_->agent;
    rewire(next);
    shard_.served = wiring_->served_slots;
    shard_.version = configured_ = next.version;
    shard_.plan = wiring_->plan;
    if (is_new_) {  // its first snapshot may come from another layout
      shard_.image.slots = owned;
      return;
    }
    if (store_.warm() && cluster::needs_restart(before, wiring_->agent)) start();
    if (const SlotSet lacking = cluster::without(owned, shard_.image.slots); !lacking.empty())
      shard_.report.drop_keys(
          fmt::format("{}: the keys that {} brought to it may be missing", task_.name,
                      base::counted(cluster::count_of(lacking), "moved hash slot")),
          0, false);
    SlotSet held = wiring_->held_slots(imported_);
    for (const agent::SlotRange slots : cluster::without(shard_.image.slots, held))
      obsolete_ = cluster::with(obsolete_, slots);
    shard_.image.slots = std::move(held);
    drop_obsolete();
  }

  // Moves.

  void begin_import(const cluster::Import& import, bool knows_slots) {
    abandon_import();
    incoming_ = {import.move};
    if (knows_slots) incoming_->slots = wiring_->layout.move->slots;
    // The store cannot load pages beside leftovers of the same slots.
    if (knows_slots && may_differ_) obsolete_ = cluster::with(obsolete_, *incoming_->slots);
    drop_obsolete();
    if (!knows_slots) incoming_->begin_holding();
    if (!import.first) incoming_->skip_missing_pieces();
  }

  void abandon_import() {
    if (const auto incoming = std::exchange(incoming_, std::nullopt); incoming && incoming->slots)
      obsolete_ = cluster::with(obsolete_, *incoming->slots);
  }

  void take_pieces(const cluster::Import& import) {
    Incoming& incoming = incoming_.value();
    const bool has_positions = import.position != 0 && incoming.position != 0;
    // A new leader begins again with another export, whose positions hold other keys.
    const auto exported_at = import.time ? std::optional(import.time->unix_time) : std::nullopt;
    const auto earlier = std::exchange(incoming.exported_at, exported_at);
    if (std::exchange(incoming.follows_gap, false) &&
        (!has_positions || import.position != incoming.position ||
         (earlier && earlier != exported_at)))
      incoming.skip_missing_pieces();
    incoming.position = import.next_position();
    base::Rope pieces;
    for (const std::string_view piece : import.pieces) pieces.emplace_back(nullptr, piece);
    watches_.load(pieces);
    if (!incoming.holds_back()) {
      step(&import);
      return;
    }
    incoming.held.back().insert(incoming.held.back().end(), pieces.begin(), pieces.end());
    if (incoming.exporter_time) return;
    incoming.exporter_time = import.time;
    incoming.own_time = timestamp_.time;
  }

  void finish_import(bool has_end) {
    Incoming incoming = std::exchange(incoming_, std::nullopt).value();
    if (!has_end) incoming.skip_missing_pieces();
    const agent::SlotRange slots =
        incoming.holds_back() ? mend(incoming, shard_.report) : incoming.slots.value();
    imported_ = incoming.move;
    if (slots.first < slots.end) shard_.image.slots = cluster::with(shard_.image.slots, slots);
  }

  /// Leaves only the whole keys of the unfinished import in the store. What they lack is no loss of
  /// this shard, because the former owner may still have the slots.
  std::optional<cluster::Image> take_partial_import() {
    Incoming incoming = std::exchange(incoming_, std::nullopt).value();
    incoming.skip_missing_pieces();
    Report unused;
    const agent::SlotRange slots = mend(incoming, unused);
    if (slots.first == slots.end) return std::nullopt;
    for (const agent::SlotRange others : cluster::without(SlotSet(1), {slots}))
      step(cluster::Drop{others});
    return image_of({slots});
  }

  /// Imports the slots anew, from what the store has and what was held back. Returns them.
  agent::SlotRange mend(Incoming& incoming, Report& report) {
    base::Rope first = count_piece_of(incoming.move, log_.batches);
    if (incoming.slots) {
      // The deadlines go back to the time of the exporter, like those that were held back.
      const base::Duration shift =
          incoming.exporter_time.value_or(incoming.own_time).elapsed - incoming.own_time.elapsed;
      for (base::Bytes& piece :
           agents::shift_deadlines(store_.saved_values().take_all(), *incoming.slots,
                                   shift / std::chrono::milliseconds(1)))
        first.push_back(std::move(piece));
    }
    Runs& runs = incoming.held;
    runs[0].insert(runs[0].begin(), first.begin(), first.end());
    // The store has forgotten which collections were announced, so only a count makes up for that.
    if (incoming.is_damaged) runs.emplace(runs.begin());
    const agents::MendedPieces mended =
        agents::mend_pieces(runs, {}, incoming.slots.value_or(agent::SlotRange()));
    // If no piece is missing, the count may differ by the keys that have expired meanwhile.
    if ((incoming.is_damaged || !incoming.exporter_time) &&
        (mended.dropped > 0 || !mended.is_dropped_exact))
      report.drop_keys(task_.name + ": a move of hash slots to it is incomplete", mended.dropped,
                       mended.is_dropped_exact);
    const agent::SlotRange slots = incoming.slots.value_or(mended.slots);
    if (slots.first == slots.end) return slots;
    step(cluster::Drop{slots});
    cluster::Import all{.time = incoming.exporter_time};
    for (const base::Bytes& piece : mended.pieces) all.pieces.push_back(piece.view());
    run(&all, incoming.exporter_time ? incoming.own_time : timestamp_.time);
    return slots;
  }

  // Calls.

  /// A layout that is lost everywhere may have ended the pause.
  bool is_paused() const { return wiring_->plan.paused && labeled_ <= configured_; }

  /// Whether a replica would give the call its turn here, after calls of this cost.
  bool is_due(const LoggedCall& call, base::Duration cost) const {
    const cluster::Request& request = call.request;
    if (is_new_ || !senders_.is_next(call) || request.routed > configured_) return false;
    if (call.port) return !is_paused() && !wiring_->redirects(request.slots, request.routed);
    return !cluster::exhausts_budget(cost, shard_.image.level);
  }

  void deliver(const std::vector<LoggedCall>& calls, base::Duration& cost) {
    bool are_due = true;  // a call that has to wait holds back the rest of its entry
    for (const LoggedCall& call : calls) {
      const cluster::Request& request = call.request;
      const bool is_skipped = task_.skips.contains(call.name);
      const bool is_last_chance = senders_.take_copy(call) && (may_differ_ || is_skipped);
      if (!senders_.is_open(call)) continue;
      if (is_last_chance && may_lack_layout_ && request.routed > configured_)
        catch_up(request.routed);
      are_due = are_due && is_due(call, cost);
      if (!are_due && !is_last_chance) continue;
      senders_.close(call);
      if (is_skipped)
        skip(call);
      else if (!is_paused() && !wiring_->redirects(request.slots, request.routed))
        shard_.report.unapplied_calls += execute(call, cost) ? 0U : 1U;
    }
  }

  void skip(const LoggedCall& call) {
    may_differ_ = true;
    shard_.skipped.insert(call.name);
    warn(fmt::format("left out call {:016x}: {}; later calls may have had other results", call.name,
                     base::shown(resp::readable(call.request.text))));
  }

  /// False if the call has had no effect, perhaps only because of a loss.
  bool execute(const LoggedCall& call, base::Duration& cost) {
    const cluster::Request& request = call.request;
    // A lost layout may have redirected it, and then it would be executed twice.
    if (!call.port && request.routed < doubtful_below_ && senders_.is_rerouted(call)) return false;
    if (request.routed > configured_ && !cluster::covers(shard_.served, request.slots))
      serve_arrived_slots(request);
    const agent::Port port{call.port.value_or(agent::kFirstCallPort)};
    bool misses_group = false;
    const bool has_watches =
        watches_.execute({call.session, request.client}, request.text, [&](auto text) {
          cluster::Step done = step(agent::Delivery{port, text}, call.name);
          cost += done.cost;
          std::string reply = done.operations.empty() ? "" : std::move(done.operations[0].text);
          misses_group = may_differ_ && agents::misses_consumer_state(text, reply);
          return reply;
        });
    if (misses_group && first_group_miss_.empty())
      first_group_miss_ = base::shown(resp::readable(request.text));
    return has_watches && !misses_group;
  }

  /// The layout that ended their move is lost everywhere.
  void serve_arrived_slots(const cluster::Request& request) {
    base::check(may_differ_, "in an intact log, a layout precedes the calls that it has routed");
    if (incoming_ && request.routed > incoming_->move) finish_import(false);
    if (!cluster::covers(shard_.image.slots, request.slots)) return;
    shard_.served = shard_.image.slots;
    shard_.version = request.routed;
  }

  const Rebuilding& task_;
  const ReplayedLog& log_;
  cluster::Instance& store_;
  Senders senders_;
  agents::WatchTokens watches_;
  Shard shard_;  // its image gets the values and the time at the end
  std::string first_group_miss_;

  // These have the meaning of their namesakes in cluster::Machine.
  std::unique_ptr<const cluster::Wiring> wiring_;
  bool is_new_ = false;
  base::Incarnation incarnation_;
  cluster::Timestamp timestamp_;
  std::uint64_t steps_ = 0;         // lost ones are not counted
  std::uint64_t timer_serial_ = 0;  // no Fire below it is valid
  Version configured_ = 0;          // 0 until the first layout of the log
  Version imported_ = 0;
  SlotSet obsolete_;
  std::optional<Incoming> incoming_;
  cluster::BatchCosts costs_;
  std::uint64_t batches_ = 0;

  // What the losses leave in doubt.
  bool may_differ_;               // from a replica, because something is lost or left out
  bool may_lack_layout_ = false;  // and no label says which
  Version labeled_ = 0;           // the layout that the log had reached at the last gap
  Version doubtful_below_ = 0;    // a lost layout may have redirected what these have routed
  std::set<Version> logged_layouts_;
  std::set<Version> reshardings_{0};  // GroupPlan::resharded of all known layouts
};

}  // namespace

Shard replay_calls(const Rebuilding& task, cluster::Applier& applier, const ReplayedLog& log) {
  return CallReplay(task, applier, log).replay();
}

void check_replay(const Rebuilding& task, cluster::Applier& start, std::span<const Batch> batches,
                  const cluster::Applier& end) {
  const Shard replayed = replay_calls(task, start, {batches});
  const Shard applied = shard_of(end);
  const cluster::Image& own = replayed.image;
  const cluster::Image& true_image = applied.image;
  base::check(replayed.report.dropped_keys == 0 && replayed.report.is_dropped_exact,
              "a salvage drops no key of an intact log");
  base::check(own.slots == true_image.slots && replayed.served == applied.served &&
                  replayed.plan == applied.plan && own.level == true_image.level,
              "a salvage of an intact log reaches the layout and the level of a replica");
  base::check(own.time.unix_time == true_image.time.unix_time &&
                  own.time.elapsed == true_image.time.elapsed &&
                  own.uses_time == true_image.uses_time,
              "a salvage of an intact log reaches the time of a replica");
  base::check(
      std::ranges::equal(own.values, true_image.values, {}, &base::Bytes::view, &base::Bytes::view),
      "a salvage of an intact log reaches the data of a replica");
}

}  // namespace ovid::salvage
