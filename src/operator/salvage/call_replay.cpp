#include "operator/salvage/call_replay.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <variant>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "core/base/match.hpp"
#include "core/base/shown.hpp"
#include "kvs/readable_resp.hpp"
#include "kvs/salvage.hpp"
#include "kvs/watch_tokens.hpp"

namespace ovid::salvage {
namespace {

using cluster::SlotSet;
using cluster::Version;

/// Which calls have been executed. A sender repeats a call until it learns that.
class Senders {
 public:
  Senders(const cluster::Machine& machine, std::span<const Batch> batches) {
    for (const auto& [box, session] : machine.state().calls.sessions())
      sessions_[{0, box}] = {session.id, session.executed, session.executed};
    for (const auto& [peer, agent] : machine.wiring().peers) {
      const cluster::PeerSession& known = machine.state().channels.session(peer);
      sessions_[{peer, known.peer.life}] = {known.own.count + known.peer.count, known.received,
                                            known.received};
    }
    for (const Batch& batch : batches)
      for (const cluster::Entry& entry : batch.entries)
        for (const LoggedCall& call : calls_in(entry)) {
          ++copies_[call.name];
          Version& routed = last_routed_[text_key(call)];
          routed = std::max(routed, call.request.routed);
        }
  }

  /// Whether the log has no later copy of the call. Ask once for each copy.
  bool take_copy(const LoggedCall& call) { return --copies_.at(call.name) == 0; }
  /// False if it has been executed, or its session has ended.
  bool is_open(const LoggedCall& call) {
    Session& session = sessions_[call.sender];
    if (call.session > session.id) session = {call.session};
    return call.session == session.id && call.request.number > session.inherited &&
           !session.executed.contains(call.request.number);
  }
  bool is_next(const LoggedCall& call) const {
    return call.after <= sessions_.at(call.sender).highest;
  }
  void close(const LoggedCall& call) {
    Session& session = sessions_.at(call.sender);
    session.executed.insert(call.request.number);
    session.highest = std::max(session.highest, call.request.number);
  }
  /// Whether the same text comes again under a later layout, as it does after a redirect.
  bool is_rerouted(const LoggedCall& call) const {
    return last_routed_.at(text_key(call)) > call.request.routed;
  }

 private:
  struct Session {
    std::uint64_t id = 0;
    std::uint64_t inherited = 0;  // the replica has executed the calls up to this one
    std::uint64_t highest = 0;
    std::set<std::uint64_t> executed{};
  };

  static std::uint64_t text_key(const LoggedCall& call) {
    return base::text_hash(call.request.text, call.sender.second);
  }

  std::map<LoggedCall::Sender, Session> sessions_;
  std::map<std::uint64_t, std::size_t> copies_;   // still to come, by name
  std::map<std::uint64_t, Version> last_routed_;  // by text_key()
};

class CallReplay {
 public:
  CallReplay(const Rebuilding& task, cluster::Applier& applier, std::span<const Batch> batches)
      : task_(task),
        store_(applier.executor().instance()),
        senders_(applier.machine(), batches),
        shard_(shard_of(applier)),
        incarnation_(applier.machine().state().incarnation),
        has_anchors_(!applier.machine().state().timestamp.anchors.empty()),
        imported_(applier.machine().state().imported) {
    const cluster::Machine& machine = applier.machine();
    rewire(machine.wiring().layout);
    if (machine.state().phase != cluster::Phase::New) configured_ = wiring_->layout.version;
    watches_.load(shard_.image.values);
    if (const auto& move = machine.state().importing) continue_import(*move, batches);
    shard_.image.values.clear();
    for (const auto& [version, layout] : task.grid.layouts) note_resharding(layout);
    for (const Batch& batch : batches)
      for (const cluster::Entry& entry : batch.entries)
        if (const auto* next = std::get_if<cluster::Configure>(&entry)) {
          note_resharding(next->layout);
          logged_layouts_.insert(next->layout.version);
        }
  }

  void apply(const Batch& batch) {
    if (batch.follows_gap) bridge_gap(batch);
    for (const cluster::Entry& entry : batch.entries)
      std::visit(base::Match{
                     [&](const cluster::Configure& next) {
                       configure(next.layout);
                       doubtful_below_ = 0;
                       may_lack_layout_ = false;
                     },
                     [&](const cluster::RaiseLevel& raise) { raise_level(raise.level); },
                     [&](const cluster::Restart& restart) {
                       incarnation_ = restart.incarnation;
                       start();
                     },
                     [&](const cluster::Timestamp& timestamp) { advance(timestamp); },
                     [&](const cluster::Fire& fire) { step(agent::Timer{fire.id}); },
                     [&](const cluster::Import& import) { receive(import); },
                     [&](const auto&) { deliver(calls_in(entry)); },
                 },
                 entry);
  }

  Shard finish() {
    const cluster::Image state = store_.snapshot();
    shard_.image.has_checkpoint = state.has_checkpoint;
    shard_.image.values = state.values;
    if (const std::uint64_t calls = shard_.report.unapplied_calls; calls > 0)
      warn(fmt::format("{} could not be applied, because what a lost entry did is unknown",
                       base::counted(calls, "call")));
    return std::move(shard_);
  }

 private:
  /// The slots of a move, until their last piece.
  struct Incoming {
    Version move = 0;
    std::optional<agent::StepTime> exported_at{};
    agent::StepTime began{};
    Runs runs{1};
    std::uint64_t position = 0;  // of the next piece; 0: unknown
    bool follows_gap = false;
  };

  void warn(const std::string& text) { shard_.report.warnings.push_back(task_.name + ": " + text); }

  // The agent.

  cluster::Step run(const cluster::Input& input, agent::StepTime time, std::uint64_t call = 0) {
    store_.set_served_slots(shard_.served);
    task_.box.quarantine.enter({task_.group}, call);
    cluster::Step done = store_.run(input, time);
    task_.box.quarantine.leave();
    shard_.image.uses_time |= done.asked_time;
    has_anchors_ &= is_fresh_ || !done.asked_time;
    return done;
  }

  void start() {
    incarnation_ = cluster::successor_of(incarnation_);
    const cluster::Step done = run(cluster::Boot{wiring_->agent.attributes,
                                                 {},
                                                 incarnation_,
                                                 shard_.image.level,
                                                 shard_.image.scripts_off},
                                   shard_.image.time);
    if (!store_.warm()) throw std::runtime_error(task_.name + " cannot start: " + done.failure);
  }

  cluster::Step step(const cluster::Input& input, std::uint64_t call = 0) {
    if (!store_.warm()) start();
    cluster::Step done = run(input, shard_.image.time, call);
    if (done.end != cluster::Step::End::Normal) start();
    return done;
  }

  void raise_level(cluster::Level level) {
    cluster::require_level("the log of " + task_.name, level);
    if (level <= shard_.image.level) return;
    shard_.image.level = level;
    if (store_.warm()) step(cluster::RaiseLevel{level});
  }

  void advance(const cluster::Timestamp& timestamp) {
    agent::StepTime& time = shard_.image.time;
    is_fresh_ = timestamp.is_fresh;
    has_anchors_ |= is_fresh_;
    time.unix_time = std::max(time.unix_time, timestamp.time.unix_time);
    if (has_anchors_) time.elapsed = std::max(time.elapsed, timestamp.time.elapsed);
  }

  // Layouts.

  void bridge_gap(const Batch& batch) {
    watches_.skip_gap();
    if (incoming_) incoming_->follows_gap = true;
    raise_level(batch.level);
    may_lack_layout_ = !batch.label;
    const auto next = logged_layouts_.upper_bound(configured_);
    Version reached = next == logged_layouts_.end() ? ~Version{0} : *next - 1;  // at most
    if (batch.label) {
      if (batch.label->time) advance({.time = *batch.label->time, .is_fresh = true});
      reached = batch.label->configured;
      catch_up(reached);
    }
    doubtful_below_ = *std::prev(reshardings_.upper_bound(reached));
  }

  void note_resharding(const cluster::Layout& layout) {
    if (const auto plan = layout.groups.find(task_.group); plan != layout.groups.end())
      reshardings_.insert(plan->second.resharded);
  }

  /// The log had reached this version. Boxes have stored the layouts that it has lost.
  void catch_up(Version version) {
    const auto later = task_.grid.layouts.upper_bound(version);
    if (later != task_.grid.layouts.begin() &&
        std::prev(later)->second.groups.contains(task_.group))
      configure(cluster::layout_for(std::prev(later)->second, task_.group));
  }

  void rewire(const cluster::Layout& layout) {
    wiring_ = std::make_unique<cluster::Wiring>(layout, task_.group, task_.box.settings.find_kind);
  }

  void configure(const cluster::Layout& next) {
    if (next.version <= configured_) return;
    const SlotSet& owned = next.groups.at(task_.group).slots;
    if (incoming_ && next.version > incoming_->move) {
      if (!cluster::without(owned, shard_.image.slots).empty()) finish_import(false);
      incoming_.reset();  // or else the move was aborted
    }
    const config::Attributes before = wiring_->agent.attributes;
    rewire(next);
    if (store_.warm() && wiring_->agent.attributes != before) start();
    if (const SlotSet lacking = cluster::without(owned, shard_.image.slots); !lacking.empty())
      shard_.report.drop_keys(
          fmt::format("{}: the keys that {} brought to it may be missing", task_.name,
                      base::counted(cluster::count_of(lacking), "moved hash slot")),
          0, false);
    SlotSet held = owned;
    if (next.move && next.move->id == imported_) held = cluster::with(held, next.move->slots);
    for (const agent::SlotRange slots : cluster::without(shard_.image.slots, held))
      step(cluster::Drop{slots});
    shard_.image.slots = std::move(held);
    shard_.served = wiring_->served_slots;
    shard_.version = configured_ = next.version;
    shard_.plan = wiring_->plan;
  }

  // Moves.

  /// The pieces so far are in the store, and go back to the time of their exporter.
  void continue_import(const cluster::SlotMove& move, std::span<const Batch> batches) {
    incoming_ = {move.id, std::nullopt, shard_.image.time};
    base::Duration imported_at = shard_.image.time.elapsed;  // of the next entry of the import
    for (const Batch& batch : batches)
      for (const cluster::Entry& entry : batch.entries) {
        if (incoming_->exported_at) break;
        if (const auto* timestamp = std::get_if<cluster::Timestamp>(&entry);
            timestamp && timestamp->is_fresh)
          imported_at = timestamp->time.elapsed;
        if (const auto* next = std::get_if<cluster::Import>(&entry);
            next && next->move == move.id && next->time) {
          incoming_->exported_at = next->time;
          incoming_->began.elapsed = imported_at;
        }
      }
    const base::Duration shift =
        incoming_->exported_at.value_or(incoming_->began).elapsed - incoming_->began.elapsed;
    incoming_->runs[0] = agents::shift_deadlines(shard_.image.values, move.slots,
                                                 shift / std::chrono::milliseconds(1));
  }

  void receive(const cluster::Import& import) {
    if (import.move > configured_) catch_up(import.move);
    const std::optional<cluster::SlotMove>& move = wiring_->layout.move;
    if (import.move == imported_ ||
        (import.move <= configured_ && (!move || move->id != import.move)))
      return;
    if (import.time)
      advance({.time = {.unix_time = import.time->unix_time}, .is_fresh = is_fresh_});
    if (import.first || !incoming_ || incoming_->move != import.move)
      incoming_ = {import.move, import.time, shard_.image.time, Runs(import.first ? 1 : 2)};
    else if (import.position != 0 && incoming_->position != 0
                 ? import.position != incoming_->position
                 : incoming_->follows_gap)
      incoming_->runs.emplace_back();
    for (const std::string_view piece : import.pieces)
      incoming_->runs.back().emplace_back(nullptr, piece);
    incoming_->position = import.position == 0 ? 0 : import.position + import.pieces.size();
    incoming_->follows_gap = false;
    if (import.last) finish_import(true);
  }

  void finish_import(bool has_end) {
    Incoming incoming = *std::exchange(incoming_, std::nullopt);
    if (!has_end) incoming.runs.emplace_back();
    const std::optional<cluster::SlotMove>& move = wiring_->layout.move;
    const bool knows_slots = move && move->id == incoming.move;
    const agents::MendedPieces mended =
        agents::mend_pieces(incoming.runs, {}, knows_slots ? move->slots : agent::SlotRange());
    const agent::SlotRange slots = knows_slots ? move->slots : mended.slots;
    if (mended.dropped > 0 || !mended.is_dropped_exact)
      shard_.report.drop_keys(task_.name + ": a move of hash slots to it is incomplete",
                              mended.dropped, mended.is_dropped_exact);
    imported_ = incoming.move;
    if (slots.first == slots.end) return;
    step(cluster::Drop{slots});
    cluster::Import all{.time = incoming.exported_at};
    for (const base::Bytes& piece : mended.pieces) all.pieces.push_back(piece.view());
    run(&all, incoming.began);
    watches_.load(mended.pieces);
    shard_.image.slots = cluster::with(shard_.image.slots, slots);
  }

  // Calls.

  bool is_redirected(const cluster::Request& request) const {
    return request.routed < wiring_->plan.resharded ||
           wiring_->has_lost(request.slots, request.routed);
  }

  /// A call waits for a later copy of it wherever a replica would have refused this one.
  void deliver(const std::vector<LoggedCall>& calls) {
    bool is_due = true;
    base::Duration cost{};
    for (const LoggedCall& call : calls) {
      const cluster::Request& request = call.request;
      const bool is_last_copy = senders_.take_copy(call);
      if (!senders_.is_open(call)) continue;
      if (is_last_copy && may_lack_layout_ && request.routed > configured_)
        catch_up(request.routed);
      is_due &=
          senders_.is_next(call) && request.routed <= configured_ &&
          (call.port ? !is_redirected(request)
                     : cost < cluster::kStepsCostMax || shard_.image.level == cluster::kFirstLevel);
      if (!is_due && !is_last_copy) continue;
      senders_.close(call);
      if (task_.skips.contains(call.name)) {
        shard_.skipped.insert(call.name);
        warn(fmt::format("left out call {:016x}: {}; later calls may have had other results",
                         call.name, base::shown(resp::readable(request.text))));
      } else if (!is_redirected(request) && !execute(call, cost)) {
        ++shard_.report.unapplied_calls;
      }
    }
  }

  bool execute(const LoggedCall& call, base::Duration& cost) {
    const cluster::Request& request = call.request;
    // A lost layout may have redirected it, and then it would be executed twice.
    if (!call.port && request.routed < doubtful_below_ && senders_.is_rerouted(call)) return false;
    if (request.routed > configured_ && !cluster::covers(shard_.served, request.slots))
      serve_arrived_slots(request);
    const agent::Port port{call.port.value_or(agent::kFirstCallPort)};
    return watches_.execute({call.session, request.client}, request.text, [&](auto text) {
      cluster::Step done = step(agent::Delivery{port, text}, call.name);
      cost += done.cost;
      return done.operations.empty() ? std::string() : std::move(done.operations[0].text);
    });
  }

  /// The layout that ended their move is lost everywhere.
  void serve_arrived_slots(const cluster::Request& request) {
    if (incoming_ && request.routed > incoming_->move) finish_import(false);
    if (!cluster::covers(shard_.image.slots, request.slots)) return;
    shard_.served = shard_.image.slots;
    shard_.version = request.routed;
  }

  const Rebuilding& task_;
  cluster::Instance& store_;
  Senders senders_;
  Shard shard_;  // its image has the level, the time and the slots, but no values yet
  agents::WatchTokens watches_;
  std::unique_ptr<const cluster::Wiring> wiring_;
  base::Incarnation incarnation_;
  bool has_anchors_;  // as in cluster::Timestamp
  bool is_fresh_ = true;
  Version configured_ = 0;        // 0 until the group has started
  bool may_lack_layout_ = false;  // and no label says which
  std::set<Version> logged_layouts_;
  std::set<Version> reshardings_{0};  // GroupPlan::resharded of all known layouts
  Version doubtful_below_ = 0;        // a lost layout may have redirected what these have routed
  Version imported_;
  std::optional<Incoming> incoming_;
};

}  // namespace

std::vector<LoggedCall> calls_in(const cluster::Entry& entry) {
  std::vector<LoggedCall> calls;
  if (const auto* all = std::get_if<cluster::Requests>(&entry))
    for (const cluster::Request& each : all->calls)
      calls.push_back({name_of(*all, each),
                       {0, all->box},
                       all->session,
                       all->after > all->received ? all->after : 0,
                       each});
  if (const auto* all = std::get_if<cluster::Packet>(&entry))
    for (const cluster::Numbered& each : all->messages)
      calls.push_back({name_of(*all, each),
                       {all->from, all->sender.life},
                       all->sender.count + all->receiver.count,
                       all->after,
                       {each.number, all->routed, each.text, each.slots},
                       each.port});
  return calls;
}

Shard shard_of(const cluster::Applier& applier) {
  const cluster::Machine& machine = applier.machine();
  Shard shard{applier.image(), machine.wiring().served_slots, machine.wiring().layout.version,
              applier.plan()};
  shard.image.slots = machine.state().held;
  // A late founder has a later layout than its log.
  if (machine.state().phase == cluster::Phase::New && shard.image.values.empty()) shard.version = 0;
  return shard;
}

Shard replay_calls(const Rebuilding& task, cluster::Applier& applier,
                   std::span<const Batch> batches) {
  CallReplay replay(task, applier, batches);
  for (const Batch& batch : batches) replay.apply(batch);
  return replay.finish();
}

}  // namespace ovid::salvage
