#include "cluster/replica/replica.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/layout/codec.hpp"
#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

using LeaderPhase = paxos::Leader::Phase;

constexpr std::size_t kWholeSnapshot = std::size_t{1} << 60;
/// Nothing else needs the disk then.
constexpr std::size_t kExitSnapshotPartBytes = std::size_t{8} << 20;
/// A new journal begins with the slots that are not applied, so there must be few.
constexpr paxos::Slot kUnappliedSlotsMax = 64;

}  // namespace

Replica::Running::Running(Context& box, GroupId group, base::Rope snapshot)
    : applier(box, group, std::move(snapshot)),
      tail(box, group, position().next, applier.machine().state().digest) {}

Replica::Replica(Context& box, ReplicaStore store)
    : box_(box),
      store_(std::move(store)),
      group_(store_.manifest().group),
      log_(box, store_, [this] { apply_decided(std::get<Running>(state_)); }),
      reporter_(box, group_, store_.manifest().replica) {}

Term* Replica::term() {
  Running* run = running();
  return run && run->term ? &*run->term : nullptr;
}

const Layout* Replica::layout() const {
  return running() ? &running()->applier.machine().wiring().layout : nullptr;
}

void Replica::found(const Voters& voters, const Image& image) {
  base::Rope snapshot = first_snapshot(box_.latest, group_, voters, image,
                                       log_.is_stored() ? group_ : box_.incarnation);
  if (!log_.is_stored()) return load(std::move(snapshot));
  catch_up_.install(snapshot);
  store_snapshot(std::move(snapshot));
  if (image.values.empty()) write_snapshot(kWholeSnapshot);  // atomically with the layout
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
  state_.emplace<Running>(box_, group_, store_.read_snapshot(borrowers));
  if (borrowers.use_count() > 1)
    state_.emplace<Running>(box_, group_, store_.read_snapshot(nullptr));
  replay(*running(), store_.read_journal());
}

/// An agent whose inputs are logged cannot skip a step, so its whole replica has to wait.
bool Replica::is_held_back() const {
  return !running() && box_.hold(group_, kLoggedAttributes) > base::Duration();
}

void Replica::replay(Running& run, const std::vector<std::string_view>& journal) {
  run.is_replaying = true;
  log_.skip_to(run.position().next);
  for (const std::string_view records : journal) {
    log_.recover(records);
    apply_decided(run);
    truncate(run);
  }
  run.is_replaying = false;
  enter_epoch(run);
}

void Replica::load(base::Rope snapshot) {
  end_term();
  Running& run = state_.emplace<Running>(box_, group_, std::move(snapshot));
  enter_epoch(run);
  log_.skip_to(run.position().next);
  apply_decided(run);
}

void Replica::retire() {
  end_term();
  if (log_.is_stored()) store_.erase();
}

bool Replica::is_handed_over() const {
  const Running* run = running();
  return !election_.awaits_successor(reporter_.status()) &&
         (!run || !run->term || run->term->is_idle());
}

/// The next program may have another version of the agent, which could not replay the log.
bool Replica::prepare_exit() {
  Running* run = durable();
  if (!run || !run->applier.needs_snapshot_at_exit() ||
      box_.up.at(box_.self).disk == DiskHealth::Blocked)
    return true;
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

void Replica::apply_decided(Running& run) {
  const LogPosition& at = run.position();
  while (at.next < log_.learner().next() && at.epoch <= log_.epoch()) {
    const paxos::Command& command = *log_.learner().decision(at.next);
    if (log_.is_stored() && box_.settings.observer)
      box_.settings.observer->decided(group_, at.next, command);
    if (at.next >= log_.leader().next() && run.term) log_.resign();  // a later leader's decision
    run.term ? run.term->commit(command) : run.applier.apply(command, nullptr, run.is_replaying);
    run.tail.add(command.size(), run.applier.machine().state().digest);
    // During a replay the journal itself says where each epoch began.
    if (at.epoch == at.next && !run.is_replaying) enter_epoch(run);
  }
}

void Replica::enter_epoch(Running& run) {
  end_term();
  log_.enter_epoch(run.position());
  catch_up_.allow_request();
}

void Replica::truncate(Running& run) {
  if (catch_up_.awaits_snapshot()) return;
  run.tail.trim(run.applier.state_bytes() + Tuning().retained_bytes);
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
    catch_up_.start(&run->applier, log_.learner(), better);
  } else if (std::holds_alternative<Empty>(state_) && !is_held_back()) {
    catch_up_.start(nullptr, log_.learner(), std::nullopt);
  }
}

bool Replica::is_snapshot_due(const Running& run) const {
  if (store_.is_writing() || catch_up_.is_fetching_snapshot() || shutdown_) return false;
  return store_.journal_bytes() >
             std::max(box_.settings.tuning.snapshot_bytes, run.applier.state_bytes()) &&
         log_.learner().end() < run.position().next + kUnappliedSlotsMax;
}

void Replica::begin_snapshot(Running& run) {
  log_.rotate(run.position().next);
  store_snapshot(run.applier.snapshot());
  box_.count_state("log replaced by a snapshot");
}

void Replica::store_snapshot(base::Rope values) {
  store_.begin_snapshot(std::move(values), box_.labels_records() ? box_.next_nonzero() : 0);
}

void Replica::write_snapshot(std::size_t bytes) {
  if (running() && is_snapshot_due(*running())) begin_snapshot(*running());
  if (!store_.write_chunk(bytes)) return;
  store_.commit_snapshot();
  if (!running()) first_snapshot_.arm(*box_.platform);
  if (!catch_up_.is_installing()) return;
  gate_.installed();
  load(catch_up_.take_installed());
  gate_.try_start(running()->applier, false);
}

void Replica::receive(BoxNumber from, const Consensus& message) {
  if (Running* run = running(); run && log_.receive(from, message, run->position()))
    update_term(*run);
}

void Replica::receive(BoxNumber from, const Chosen& chosen) {
  if (Running* run = running(); run && log_.receive(from, chosen, run->position()))
    update_term(*run);
}

void Replica::receive(BoxNumber from, const Confirm& message) {
  Running* run = running();
  if (!run || !log_.shares_epoch(from, message.sender, message.epoch, run->position())) return;
  if (message.ballot.leader.value == box_.self) {
    if (run->term) run->term->reads().confirm(from, message);
  } else if (log_.acceptor().promised() <= message.ballot) {
    box_.post(from, tagged(Confirm{group_, store_.manifest().replica, message.epoch, message.ballot,
                                   message.round}));
  }
}

void Replica::receive(BoxNumber from, const Fetch& fetch) {
  if (fetch.move > 0 && !term()) return relay_.forward(from, fetch);
  if (const Running* run = running(); run && fetch.index == 0 && fetch.move == 0)
    uploads_.open(
        from, fetch,
        fetch.log_end > 0 ? log_.applied_slots(fetch, run->position()) : run->applier.snapshot());
  if (fetch.index == 0 && fetch.move > 0)
    if (auto pieces = term()->export_move(fetch.move))
      uploads_.open(from, fetch, *std::move(pieces));
  uploads_.serve(from, fetch);
}

void Replica::receive(BoxNumber /*from*/, const Chunk& chunk) {
  if (term()) term()->receive(chunk);
  relay_.forward(chunk);
  CatchUp::Received received = catch_up_.receive(chunk);
  if (auto* snapshot = std::get_if<base::Rope>(&received)) {
    box_.count_state(running() ? "lagging replica got a snapshot" : "empty replica got a snapshot");
    store_snapshot(std::move(*snapshot));
  } else if (const auto* page = std::get_if<CatchUp::LogPage>(&received)) {
    log_.learn(page->source, page->first, page->commands);
    update_term(std::get<Running>(state_));
    if (!page->has_more) return;
    box_.count_state("catch-up in pages");
    catch_up_.allow_request();
    catch_up();
  }
}

void Replica::run_election(Running& run) {
  for (auto action = Election::Action::Campaign; action != Election::Action::None;) {
    update_term(run);
    reporter_.update(parts_of(run));
    const bool may_lead = (run.term || (gate_.may_lead(run.applier) && !steps_down(run))) &&
                          !gate_.yields_to_other_code(run.applier, run.term.has_value());
    action = election_.review(
        reporter_.status(),
        {log_.leader().phase() != LeaderPhase::Passive, reporter_.last_leader() == box_.self,
         run.applier.warm(), may_lead && !catch_up_.awaits_snapshot() && !store_.is_backlogged()});
    if (action == Election::Action::Campaign) log_.campaign();
    if (action == Election::Action::Resign) log_.resign();
  }
}

void Replica::update_term(Running& run) {
  const paxos::Leader& leader = log_.leader();
  const LogPosition& at = run.position();
  if (leader.phase() != LeaderPhase::Active) return end_term();
  if (run.term || at.next < leader.recovered_end()) return;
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
  term()->release();
  term()->reads().cancel();
  running()->term.reset();
}

StatusReporter::Parts Replica::parts_of(const Running& run) const {
  base::check(first_snapshot_.passed(), "a replica reports only durable state");
  return {run.applier, run.tail, log_, gate_.status(run.applier), run.term.has_value()};
}

const ReplicaStatus& Replica::report() {
  durable() ? reporter_.update(parts_of(*running())) : reporter_.update_empty();
  if (is_held_back()) reporter_.report_held_back();
  return reporter_.status();
}

void Replica::review() {
  catch_up();
  Running* run = durable();
  if (!run) return;
  gate_.try_start(run->applier, false);
  if (const auto other = run->tail.compare(run->position().voters, gate_.status(run->applier)))
    reporter_.record_divergence(run->applier, *other);
  if (reporter_.record_leader() && log_.is_stored()) {
    ++metrics_.leader_changes;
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
    replay(state_.emplace<Running>(box_, group_, std::move(stored.snapshot)),
           {stored.journal.begin(), stored.journal.end()});
  }
  Running* run = running();
  if (!run) return;
  if (run->term) run->term->tick();
  log_.tick(run->position(), run->term.has_value());
}

bool Replica::turn() {
  write_snapshot(box_.settings.tuning.chunk_bytes);
  Running* run = durable();
  if (!run) return false;
  log_.fire_due_timers();
  if (run->term) {
    run->term->release();
    if (!steps_down(*run))
      for (std::string& command : run->term->take_proposals()) log_.propose(std::move(command));
  }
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
  if (!run.term) return;
  base::check(at.voters.contains(box_.self), "the leader is a voter");
  base::check(at.next >= log_.leader().recovered_end(), "a term begins after recovery");
}

base::Time Replica::deadline() const {
  const Running* run = running();
  if (!run || !first_snapshot_.passed()) return base::kNever;
  if (!run->term) return log_.next_timer();
  if (!steps_down(*run)) return std::min(log_.next_timer(), run->term->next_timer());
  return std::min(log_.next_timer(), shutdown_ ? shutdown_->resign_at : base::kNever);
}

}  // namespace ovid::cluster
