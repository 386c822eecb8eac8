#include "replication/cluster/replica/replica.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>
#include <utility>

#include "core/agent/streaming.hpp"
#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

using LeaderPhase = paxos::Leader::Phase;

constexpr std::size_t kWholeSnapshot = std::size_t{1} << 60;
/// Nothing else needs the disk then.
constexpr std::size_t kExitSnapshotPartBytes = std::size_t{8} << 20;
/// The disk does not announce that it has read a part of a snapshot.
constexpr base::Duration kReadBackPollInterval = std::chrono::milliseconds(10);
/// An ordinary snapshot that was abandoned is tried again after one to two times this delay.
constexpr base::Duration kSnapshotRetryDelay = std::chrono::seconds(10);

/// Returns a stream that frees the state of an executor that is about to be destroyed.
base::PieceStream remains_of(Executor& executor) {
  if (executor.machine().is_keyed()) return executor.machine().table().stream();
  Instance& instance = executor.instance();
  // At a lower level, a store would convert each small collection to the older format.
  if (dynamic_cast<const agent::Streaming*>(instance.agent()))
    instance.run(RaiseLevel{agent::kPackedLevel});
  return instance.shared_state();
}

}  // namespace

Replica::Running::Running(Context& box, GroupId group, Applier started)
    : applier(std::move(started)),
      tail(box, group, position().next, applier.machine().state().digest),
      cost(box.settings.tuning.snapshot_cost) {}

Replica::Replica(Context& box, SnapshotRoom& room, ReplicaStore store)
    : box_(box),
      room_(room),
      store_(std::move(store)),
      group_(store_.manifest().group),
      log_(box, store_, [this](paxos::Slot slot) { on_decision(slot); }),
      reporter_(box, group_, store_.manifest().replica) {}

Term* Replica::term() {
  Running* run = running();
  return run && run->term ? &*run->term : nullptr;
}

const Layout* Replica::layout() const {
  return running() ? &running()->applier.machine().wiring().layout : nullptr;
}

const LogPosition* Replica::position() const {
  if (const auto* loading = std::get_if<Loading>(&state_); loading && loading->former)
    return &*loading->former;
  return running() ? &running()->position() : nullptr;
}

void Replica::found(const Voters& voters, const Image& image) {
  base::Rope snapshot = first_snapshot(box_.latest, group_, voters, image,
                                       log_.is_stored() ? group_ : box_.incarnation);
  if (!log_.is_stored()) return start({box_, group_, std::move(snapshot)});
  if (!image.values.empty()) {
    store_snapshot(std::move(snapshot));
    return catch_up_.install();
  }
  store_snapshot(snapshot);
  write_snapshot(kWholeSnapshot);  // atomically with the layout
  first_snapshot_.arm(*box_.platform);
  start({box_, group_, std::move(snapshot)});
}

void Replica::recover() {
  if (is_held_back()) {
    const std::vector<std::string_view> journal = store_.read_journal();
    state_.emplace<Dormant>(
        Dormant{store_.read_snapshot(nullptr), {journal.begin(), journal.end()}});
    return box_.perform(agent::Note{base::Severity::Error,
                                    box_.latest.group_name(group_) + ": " + report().problem});
  }
  // An agent that builds its own state needs no copy of the snapshot; any other keeps the values.
  const auto borrowers = std::make_shared<char>();
  load_stored(store_.read_snapshot(borrowers));
  if (borrowers.use_count() > 1) load_stored(store_.read_snapshot(nullptr));
  replay(*running(), store_.read_journal());
}

Replica::Running& Replica::load_stored(base::Rope chunks) {
  state_.emplace<Empty>();
  return state_.emplace<Running>(box_, group_,
                                 SnapshotLoader(box_, group_, std::move(chunks)).finish());
}

/// An agent whose inputs are logged cannot skip a step, so its whole replica has to wait.
bool Replica::is_held_back() const {
  return !running() &&
         box_.hold(group_, box_.code_of(group_).with(kLoggedAttributes)) > base::Duration();
}

/// Ordinary slots are applied as they are read, so that the journal is never in memory as a whole.
/// Slots that cost more than their size suggests are left as a backlog.
void Replica::replay(Running& run, const std::vector<std::string_view>& journal) {
  run.is_reading_journal = true;
  run.recovered_end = std::numeric_limits<paxos::Slot>::max();
  log_.skip_to(run.position().next);
  base::Duration turn_cost_max = box_.turn_cost + kStepsCostMax;
  for (const std::string_view records : journal) {
    log_.recover(records);
    turn_cost_max += 2 * ReplayCost::of_bytes(records.size());
    apply_decided(run, turn_cost_max);
    truncate(run);
  }
  run.is_reading_journal = false;
  enter_epoch(run);
}

void Replica::unload() {
  purge_ = is_purging() ? Purge::Due : Purge::None;
  end_term();
  log_.resign();
  Loading loading{{box_, group_}};
  if (Running* run = running()) {
    loading.former = run->position();
    loading.delays_exit = run->applier.needs_snapshot_at_exit();
    loading.unfreed = remains_of(run->applier.executor());
    // No election reviews these claims until the replica runs again.
    ReplicaStatus& status = reporter_.status();
    status.leads = false;
    status.priority = ElectionPriority().to_wire();
    status.bid.reset();
    status.successor.reset();
  }
  state_.emplace<Loading>(std::move(loading));
}

bool Replica::continue_loading(Loading& loading) {
  const base::Duration origin = monotonic() - box_.turn_cost;
  for (; !loading.unfreed.empty(); box_.turn_cost = monotonic() - origin) {
    if (box_.turn_cost >= kStepsCostMax) return true;
    loading.unfreed.take();
  }
  if (!loading.loader.read_from(store_)) return false;
  if (!loading.loader.is_complete()) return true;
  start(loading.loader.finish());
  catch_up_.finish_install(log_.learner().next() - position()->next);
  return true;
}

void Replica::start(Applier applier) {
  Running& run = state_.emplace<Running>(box_, group_, std::move(applier));
  enter_epoch(run);
  log_.skip_to(run.position().next);
  apply_decided(run);
  if (!log_.is_stored()) return;
  gate_.installed();
  gate_.try_start(run.applier, false);
}

void Replica::retire() {
  end_term();
  if (Running* run = running()) box_.garbage.append(remains_of(run->applier.executor()));
  if (auto* loading = std::get_if<Loading>(&state_)) {
    loading->loader.free_later();
    box_.garbage.append(std::move(loading->unfreed));
  }
  uploads_.close_all();
  box_.garbage.append(store_.abandon_snapshot());
  if (log_.is_stored()) store_.erase();
}

bool Replica::is_handed_over() const {
  const Running* run = running();
  return !election_.awaits_successor(reporter_.status()) &&
         (!run || !run->term || run->term->is_idle());
}

/// The next program may have another version of the agent, which could not replay the log.
bool Replica::prepare_exit() {
  if (term()) term()->log_discards();
  if (box_.up.contains(box_.self) && box_.up.at(box_.self).disk == DiskHealth::Blocked) return true;
  if (const auto* loading = std::get_if<Loading>(&state_)) return !loading->delays_exit;
  Running* run = durable();
  if (!run || !run->applier.needs_snapshot_at_exit()) return true;
  if (run->position().next < run->recovered_end) return false;
  // A single voter is sure to commit what it has proposed; others may never get the votes.
  if (!shutdown_)
    shutdown_.emplace(Shutdown{.resign_at = run->position().voters.size() > 1 ? box_.now() + kTick
                                                                              : base::kNever});
  catch_up_.cancel_snapshot();
  if (run->term && run->term->has_uncommitted_batches() && box_.now() < shutdown_->resign_at)
    return false;
  log_.resign();
  end_term();
  Shutdown::Phase& phase = shutdown_->phase;
  if (phase == Shutdown::Phase::Resigning && !catch_up_.is_installing()) {
    phase = Shutdown::Phase::Writing;
    begin_snapshot(*run);
    box_.count_state("snapshot before a planned exit");
  }
  if (phase != Shutdown::Phase::Syncing) write_snapshot(kExitSnapshotPartBytes);
  if (phase == Shutdown::Phase::Writing && !store_.is_writing()) {
    phase = Shutdown::Phase::Syncing;
    shutdown_->snapshot.arm(*box_.platform);
  }
  return phase == Shutdown::Phase::Syncing && shutdown_->snapshot.passed();
}

bool Replica::has_backlog(const Running& run) const {
  return run.position().next < log_.learner().next() && run.position().epoch <= log_.epoch();
}

/// Behind a backlog the slot waits for apply_backlog(), where the replicas of a box take turns.
void Replica::on_decision(paxos::Slot slot) {
  Running* run = running();
  if (run && (run->term || slot == run->position().next)) apply_decided(*run);
}

bool Replica::apply_backlog() {
  if (auto* loading = std::get_if<Loading>(&state_)) return continue_loading(*loading);
  Running* run = running();
  if (!run || !has_backlog(*run)) return false;
  box_.count_state("slots applied in a later turn");
  apply_decided(*run);
  return true;
}

void Replica::apply_decided(Running& run, base::Duration turn_cost_max) {
  while (has_backlog(run) && (run.term || box_.turn_cost < turn_cost_max)) apply_next(run);
}

void Replica::apply_next(Running& run) {
  const LogPosition& at = run.position();
  const paxos::Command& command = *log_.learner().decision(at.next);
  if (log_.is_stored() && box_.settings.observer)
    box_.settings.observer->decided(group_, at.next, command);
  if (at.next >= log_.leader().next() && run.term) log_.resign();  // a later leader's decision
  const base::Duration counted = box_.turn_cost;
  const base::Duration began = box_.clocks.own().monotonic;
  run.term ? run.term->commit(command)
           : run.applier.apply(command, nullptr, at.next < run.recovered_end);
  // Steps on logged inputs are not timed, and most agents report no cost for them.
  box_.turn_cost = std::max(box_.turn_cost, counted + box_.clocks.own().monotonic - began);
  if (run.applier.executor().replays_inputs()) run.cost.add_slot(box_.turn_cost - counted);
  run.tail.add(command.size(), run.applier.machine().state().digest);
  // While it is read, the journal itself says where each epoch began.
  if (at.epoch == at.next && !run.is_reading_journal) enter_epoch(run);
}

void Replica::enter_epoch(Running& run) {
  end_term();
  log_.enter_epoch(run.position());
  run.recovered_end = std::min(run.recovered_end, log_.learner().next());
  catch_up_.allow_request();
}

void Replica::truncate(Running& run) {
  if (catch_up_.awaits_snapshot()) return;
  log_.forget_votes(run.position().next);
  run.tail.trim({run.applier.state_bytes(), uploads_.unsent_bytes()});
  if (run.tail.first() > log_.learner().first()) log_.skip_to(run.tail.first());
}

void Replica::catch_up() {
  Running* run = running();
  catch_up_.drop_failed();
  if (run) log_.notice_ballots();
  if (!catch_up_.is_idle() || store_.is_backlogged() || shutdown_) return;
  if (run) {
    auto better = run->tail.outvoted_by();
    if (!better && !run->term) better = gate_.donor(run->applier, run->tail);
    catch_up_.start(run->applier, log_.learner(), run->cost, better, run->recovered_end);
  } else if (std::holds_alternative<Empty>(state_) && !is_held_back()) {
    catch_up_.start();
  }
}

/// The size of the journal does not count the backlog that a snapshot has carried over.
bool Replica::needs_purge() const {
  const Running* run = running();
  if (!run) return std::holds_alternative<Loading>(state_);
  return purge_ != Purge::Written || store_.journal_bytes() > 0 ||
         run->position().next > run->snapshot_end;
}

paxos::Slot Replica::accepted_end() const {
  const auto& accepted = log_.acceptor().accepted();
  return accepted.empty() ? 0 : accepted.rbegin()->first + 1;
}

bool Replica::is_snapshot_due(const Running& run) const {
  if (store_.is_writing() || catch_up_.is_fetching_snapshot() || shutdown_) return false;
  if (is_purging()) return log_.can_rotate(run.position().next);
  const std::size_t bytes = run.applier.state_bytes();
  const std::size_t limit = log_limit(run.applier.plan(), box_.settings.tuning.snapshot_bytes);
  const bool is_long = store_.journal_bytes() > std::max(limit, bytes);
  return (is_long || run.cost.warrants_snapshot(bytes) || box_.now() >= run.snapshot_retry_at) &&
         log_.can_rotate(run.position().next);
}

void Replica::begin_snapshot(Running& run) {
  const bool is_unchanged = store_.journal_bytes() == 0 && run.position().next == run.snapshot_end;
  run.has_fresh_journal =
      !store_.manifest().older_journal || (run.has_fresh_journal && is_unchanged);
  if (is_purging())
    purge_ = run.has_fresh_journal ? Purge::Writing : Purge::Preparing;
  else
    purge_ = Purge::None;
  log_.rotate(run.position().next);
  run.cost.begin_snapshot();
  run.snapshot_end = run.position().next;
  store_snapshot(run.applier.snapshot());
  run.snapshot_bytes = store_.unwritten_bytes();
  run.snapshot_retry_at = base::kNever;
  box_.count_state("log replaced by a snapshot");
}

void Replica::store_snapshot(base::PieceStream values) {
  restart_snapshot(box_, store_);
  store_.add_values(std::move(values), true);
}

void Replica::write_snapshot(std::size_t bytes) {
  if (running() && is_snapshot_due(*running())) begin_snapshot(*running());
  if (running() && store_.is_writing() && !shutdown_) watch_room(*running());
  if (!store_.write_chunk(bytes)) {
    if (store_.is_writing() && !shutdown_) room_.extend_reserve();
    return;
  }
  store_.commit_snapshot();
  if (catch_up_.is_installing()) unload();
  if (!writes_for_purge()) return;
  purge_ = purge_ == Purge::Writing ? Purge::Written : Purge::None;
  room_.add_leftover(snapshot_bytes());
}

void Replica::watch_room(Running& run) {
  const std::size_t unwritten = store_.unwritten_bytes();
  if (catch_up_.is_storing() || room_.fits({run.snapshot_bytes, unwritten, writes_for_purge()}))
    return;
  box_.garbage.append(store_.abandon_snapshot());
  if (unwritten < run.snapshot_bytes) room_.add_leftover(run.snapshot_bytes - unwritten);
  room_.shrink_reserve();
  if (writes_for_purge()) {
    purge_ = Purge::Abandoned;
    return;
  }
  run.applier.note(base::Severity::Warning,
                   "the disk has no room for a snapshot, so the log grows");
  run.snapshot_retry_at = box_.now() + box_.between(kSnapshotRetryDelay, 2 * kSnapshotRetryDelay);
}

void Replica::receive(BoxNumber from, const Consensus& message) {
  if (position() && log_.receive(from, message, *position()) && running()) update_term(*running());
}

void Replica::receive(BoxNumber from, const Chosen& chosen) {
  if (position() && log_.receive(from, chosen, *position()) && running()) update_term(*running());
}

void Replica::receive(BoxNumber from, const Confirm& message) {
  if (!position() || !log_.shares_epoch(from, message.sender, message.epoch, *position())) return;
  if (message.ballot.leader.value == box_.self) {
    if (term()) term()->reads().confirm(from, message);
  } else if (log_.acceptor().promised() <= message.ballot) {
    box_.post(from, tagged(Confirm{group_, store_.manifest().replica, message.epoch, message.ballot,
                                   message.round}));
  }
}

void Replica::receive(BoxNumber from, const Fetch& fetch) {
  if (fetch.move > 0 && !term()) return relay_.forward(from, fetch);
  if (const Running* run = running(); run && fetch.index == 0 && fetch.move == 0) {
    if (fetch.log_end > 0)
      uploads_.open(from, fetch, log_.applied_slots(fetch, run->position()));
    else if (run->position().next >= fetch.log_first)  // The peer would discard an older snapshot.
      uploads_.open(from, fetch, run->applier.snapshot());
  }
  if (fetch.index == 0 && fetch.move > 0)
    if (auto pieces = term()->export_move(fetch.move))
      uploads_.open(from, fetch, *std::move(pieces));
  uploads_.serve(from, fetch);
}

void Replica::receive(BoxNumber /*from*/, const Chunk& chunk) {
  if (term()) term()->receive(chunk);
  relay_.forward(chunk);
  const bool was_installing = catch_up_.is_installing();
  const std::optional<CatchUp::LogPage> page = catch_up_.receive(chunk);
  if (!was_installing && catch_up_.is_installing()) {
    box_.count_state(running() ? "lagging replica got a snapshot" : "empty replica got a snapshot");
  } else if (page) {
    log_.learn(page->source, page->first, page->commands);
    update_term(std::get<Running>(state_));
    if (!page->has_more) return;
    box_.count_state("catch-up in pages");
    catch_up_.allow_request();
    catch_up();
  }
}

void Replica::run_election(Running& run) {
  if (run.term && run.applier.machine().is_keyed()) stalls_.note_progress(monotonic());
  for (auto action = Election::Action::Campaign; action != Election::Action::None;) {
    update_term(run);
    reporter_.update(parts_of(run));
    const bool may_lead = (run.term || (gate_.may_lead(run.applier) && !steps_down(run))) &&
                          !gate_.yields_to_other_code(run.applier, run.term.has_value());
    const bool is_campaigning = log_.leader().phase() != LeaderPhase::Passive;
    // A candidate may get a backlog from its own campaign.
    const bool keeps_up = (is_campaigning || !has_backlog(run)) && !catch_up_.awaits_snapshot() &&
                          !store_.is_backlogged();
    const bool is_warm = run.applier.warm() || run.applier.machine().is_keyed();
    action = election_.review(reporter_.status(),
                              {is_campaigning, reporter_.last_leader() == box_.self, is_warm,
                               may_lead && keeps_up, stalls_.has_stalled(monotonic())});
    if (action == Election::Action::Campaign) log_.campaign();
    if (action == Election::Action::Resign) log_.resign();
  }
}

void Replica::update_term(Running& run) {
  const paxos::Leader& leader = log_.leader();
  const LogPosition& at = run.position();
  if (leader.phase() != LeaderPhase::Active) return end_term();
  if (run.term || has_backlog(run) || at.next < leader.recovered_end()) return;
  // A reelected leader first proposes what its last term left, which would void new batches.
  if (at.next < leader.next()) return;
  if (at.next > leader.next()) return log_.resign();
  gate_.try_start(run.applier, true);
  if (!gate_.may_lead(run.applier)) {
    box_.count_state("elected replica has another version");
    return log_.resign();
  }
  base::check(leader.ballot() <= log_.acceptor().promised(),
              "a leader has promised its own ballot");
  run.term.emplace(box_, run.applier,
                   Confirm{group_, store_.manifest().replica, at.epoch, leader.ballot()}, metrics_);
}

void Replica::end_term() {
  if (!term()) return;
  stalls_.note_end_of_term(term()->has_uncommitted_batches(), monotonic());
  term()->release_all();
  term()->log_discards();
  term()->reads().cancel();
  running()->term.reset();
}

StatusReporter::Parts Replica::parts_of(const Running& run) const {
  base::check(first_snapshot_.passed(), "a replica reports only durable state");
  return {run.applier, run.tail, log_, gate_.status(run.applier), run.term ? &*run.term : nullptr,
          stalls_};
}

void Replica::record_lag() {
  std::optional<paxos::Slot> goal;
  if (const auto leader = leader_of(box_.up, group_))
    goal = status_of(box_.up, *leader, group_)->applied;
  lag_.record(position() ? position()->next : 0, goal, box_.now());
}

const ReplicaStatus& Replica::report() {
  durable() ? reporter_.update(parts_of(*running())) : reporter_.update_empty();
  if (is_held_back()) reporter_.report_held_back();
  if (position() && !running()) {
    const auto leader = leader_of(box_.up, group_);
    reporter_.status().follows = leader && leader != box_.self && !is_leaving(box_.up, *leader);
  }
  record_lag();
  reporter_.status().is_behind = !term() && lag_.is_behind(box_.now());
  return reporter_.status();
}

void Replica::review() {
  record_lag();
  catch_up();
  Running* run = durable();
  if (!run) return;
  gate_.try_start(run->applier, false);
  if (const auto other = run->tail.compare(run->position().voters, gate_.status(run->applier)))
    reporter_.record_divergence(run->applier, *other);
  if (reporter_.record_leader() && log_.is_stored()) {
    ++metrics_.leader_changes;
    if (box_.settings.notes_leaders)
      run->applier.note(base::Severity::Info,
                        "the leader is on box " + box_.latest.box_name(*reporter_.last_leader()));
  }
  log_.review(run->position());
  run_election(*run);
  if (run->term) run->term->review();
}

void Replica::tick() {
  catch_up_.allow_request();
  uploads_.expire();
  if (auto* dormant = std::get_if<Dormant>(&state_); dormant && !is_held_back()) {
    Dormant stored = std::move(*dormant);
    replay(load_stored(std::move(stored.snapshot)), {stored.journal.begin(), stored.journal.end()});
  }
  Running* run = running();
  if (!run) return;
  if (run->term) run->term->tick();
  log_.tick(run->position(), run->term.has_value());
}

std::vector<std::string> Replica::take_proposals(Running& run) {
  if (!run.term->has_uncommitted_batches()) stalls_.note_commit();
  const std::size_t stored = run.term->latest().table().bytes();
  std::vector<std::string> commands = run.term->take_proposals();
  // Erasing a range takes long, however few bytes it has in the log.
  std::size_t bytes = stored - std::min(stored, run.term->latest().table().bytes());
  for (const std::string& each : commands) bytes += each.size();
  if (run.applier.machine().is_keyed()) stalls_.note_batch(bytes, monotonic());
  return commands;
}

bool Replica::turn() {
  write_snapshot(box_.settings.tuning.chunk_bytes);
  catch_up_.pace();
  catch_up_.check_invariants();
  Running* run = durable();
  if (!run) return false;
  log_.fire_due_timers();
  if (run->term) run->term->release();
  log_.propose(run->term && !steps_down(*run) ? take_proposals(*run) : std::vector<std::string>(),
               run->applier.machine().is_keyed());
  if (run->term && steps_down(*run) && !run->term->has_uncommitted_batches()) {
    log_.resign();
    end_term();
  }
  truncate(*run);
  check_invariants(*run);
  return reporter_.take_urgent_change(parts_of(*run));
}

void Replica::check_invariants(const Running& run) const {
  const LogPosition& at = run.position();
  base::check(at.next <= log_.learner().next(), "only decided slots are applied");
  base::check(at.next == run.tail.end(), "the log tail ends at the applied slot");
  base::check(log_.learner().first() <= at.next, "only applied slots are truncated");
  log_.check_invariants();
  if (!run.term) return;
  run.term->check_invariants();
  base::check(at.voters.contains(box_.self), "the leader is a voter");
  base::check(log_.is_current(at) && !has_backlog(run), "a leader has applied all that it knows");
  base::check(at.next >= log_.leader().recovered_end(), "a term begins after recovery");
}

base::Time Replica::deadline() const {
  if (std::holds_alternative<Loading>(state_)) return box_.now() + kReadBackPollInterval;
  const Running* run = running();
  if (!run || !first_snapshot_.passed()) return base::kNever;
  if (!run->term) return log_.next_timer();
  if (!steps_down(*run)) return std::min(log_.next_timer(), run->term->next_timer());
  return std::min(log_.next_timer(), shutdown_ ? shutdown_->resign_at : base::kNever);
}

}  // namespace ovid::cluster
