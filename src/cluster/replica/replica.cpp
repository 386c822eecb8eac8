#include "cluster/replica/replica.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "cluster/layout/codec.hpp"
#include "core/base/check.hpp"
#include "core/base/match.hpp"

namespace ovid::cluster {
namespace {

using LeaderPhase = paxos::Leader::Phase;

/// A page of log slots is applied in one turn.
constexpr std::size_t kLogPageChunks = 4;
constexpr std::size_t kNoLimit = std::size_t{1} << 60;
/// Nothing else needs the disk then.
constexpr std::size_t kExitSnapshotPartBytes = std::size_t{8} << 20;
/// A new journal begins with the slots that are not applied, so there must be few.
constexpr paxos::Slot kUnappliedSlotsMax = 64;
/// Added to the retransmission timeouts of Paxos. A session loses nothing, so on a long path
/// earlier copies would only fill the link.
constexpr base::Duration kResendDelay = std::chrono::seconds(1);

}  // namespace

Replica::Replica(Context& box, ReplicaStore store)
    : box_(box),
      store_(std::move(store)),
      group_(store_.manifest().group),
      logged_(box.latest.groups.at(group_).is_durable()),
      member_({{box.self}, {{box.self}}}, paxos::Propose::Leader,
              {.page_bytes = box.settings.tuning.chunk_bytes,
               .batch_bytes = 0,
               .checkpoint_bytes = kNoLimit}),
      tail_(box, group_),
      election_(box, group_),
      uploads_(box),
      status_{store_.manifest().replica} {}

void Replica::found(const Voters& voters, const Image& image) {
  incoming_ =
      first_snapshot(box_.latest, group_, voters, image, logged_ ? group_ : box_.incarnation);
  if (!logged_) return load(std::exchange(incoming_, {}));
  store_snapshot(incoming_);
  if (image.values.empty()) write_snapshot(kNoLimit);  // atomically with the layout
}

void Replica::recover() {
  if (is_held_back()) {
    const std::vector<std::string_view> journal = store_.read_journal();
    dormant_ = {store_.read_snapshot(nullptr), {journal.begin(), journal.end()}};
    return box_.perform(agent::Note{base::Severity::Error,
                                    box_.latest.group_name(group_) + ": " + report().problem});
  }
  recovering_ = true;
  // An agent that builds its own state needs no copy of the snapshot; any other keeps the values.
  const auto borrowers = std::make_shared<char>();
  load(store_.read_snapshot(borrowers));
  if (borrowers.use_count() > 1) load(store_.read_snapshot(nullptr));
  replay(store_.read_journal());
}

/// An agent whose inputs are logged cannot skip a step, so its whole replica has to wait.
bool Replica::is_held_back() const {
  return !applier_ && box_.hold(group_, kLoggedAttributes) > base::Duration();
}

void Replica::replay(const std::vector<std::string_view>& journal) {
  for (const std::string_view records : journal) {
    member_.recover(records);
    apply_decided();
    truncate();
  }
  recovering_ = false;
  enter_epoch();
}

void Replica::retire() {
  end_term();
  if (logged_) store_.erase();
}

void Replica::load(base::Rope snapshot) {
  end_term();
  applier_.emplace(box_, group_, std::move(snapshot));
  tail_.reset(applier_->position().next, applier_->machine().state().digest);
  enter_epoch();
  member_.skip_to(tail_.first(), *this);
  apply_decided();
}

/// During recovery the journal itself says where each epoch began.
void Replica::enter_epoch() {
  if (recovering_) return;
  end_term();
  std::vector<paxos::MemberId> members;
  for (const auto& [box, id] : applier_->position().voters) members.push_back({box});
  member_.reconfigure(std::move(members), applier_->position().epoch, *this);
  votes_.clear();
  asked_ = false;
}

void Replica::apply_decided() {
  const LogPosition& at = applier_->position();
  while (at.next < member_.learner().next() && at.epoch <= member_.journal().epoch()) {
    const paxos::Command& command = *member_.learner().decision(at.next);
    if (logged_ && box_.settings.observer)
      box_.settings.observer->decided(group_, at.next, command);
    if (at.next >= member_.leader().next() && term_) member_.resign();  // a later leader's decision
    term_ ? term_->commit(command) : applier_->apply(command, nullptr, recovering_);
    tail_.add(command.size(), applier_->machine().state().digest);
    if (at.epoch == at.next) enter_epoch();
  }
}

void Replica::truncate() {
  if (download_ || !incoming_.empty()) return;
  tail_.trim(applier_->state_bytes() + Tuning().retained_bytes);
  if (tail_.first() > member_.learner().first()) member_.skip_to(tail_.first(), *this);
}

void Replica::begin_snapshot() {
  write_decisions();
  store_.rotate(member_.journal().records_from(applier_->position().next));
  store_snapshot(applier_->snapshot());
  count_state("log replaced by a snapshot");
}

void Replica::store_snapshot(base::Rope values) {
  store_.begin_snapshot(std::move(values), box_.labels_records() ? box_.next_nonzero() : 0);
}

/// The next program may have another version of the agent, which could not replay the log.
bool Replica::prepare_exit() {
  if (!has_durable_state() || !applier_->needs_snapshot_at_exit() ||
      box_.up.at(box_.self).disk == DiskHealth::Blocked)
    return true;
  // A single voter is sure to commit what it has proposed; others may never get the votes.
  if (!std::exchange(is_exiting_, true) && applier_->position().voters.size() > 1)
    resign_at_ = box_.now() + kTick;
  download_.reset();
  if (term_ && term_->has_uncommitted_batches() && box_.now() < resign_at_) return false;
  member_.resign();
  end_term();
  if (incoming_.empty() && !std::exchange(has_begun_last_snapshot_, true)) {
    begin_snapshot();
    count_state("snapshot before a planned exit");
  }
  if (!exit_mark_) write_snapshot(kExitSnapshotPartBytes);
  if (has_begun_last_snapshot_ && !store_.is_writing() && !exit_mark_)
    exit_mark_ = box_.platform->written();
  return exit_mark_ && box_.platform->durable() >= *exit_mark_;
}

void Replica::write_snapshot(std::size_t bytes) {
  if (applier_ && !store_.is_writing() && !download_ && !is_exiting_ &&
      store_.journal_bytes() >
          std::max(box_.settings.tuning.snapshot_bytes, applier_->state_bytes()) &&
      member_.learner().end() < applier_->position().next + kUnappliedSlotsMax)
    begin_snapshot();
  if (!store_.write_chunk(bytes)) return;
  store_.commit_snapshot();
  if (!applier_) first_snapshot_mark_ = box_.platform->written();
  if (incoming_.empty()) return;
  gate_.installed();
  load(std::exchange(incoming_, {}));
  gate_.try_start(*applier_, false);
}

void Replica::keep(std::string_view records) {
  if (logged_) store_.append(records);
}

void Replica::set(paxos::Alarm alarm, base::Duration min, base::Duration max) {
  if (alarm == paxos::Alarm::Lead) return;  // the election decides that
  const bool resends = alarm == paxos::Alarm::Retry || alarm == paxos::Alarm::Gap;
  alarms_.set(alarm,
              box_.now() + box_.between(min, max) + (resends ? kResendDelay : base::Duration()));
}

void Replica::send(const std::vector<paxos::MemberId>& to, const paxos::Message& message) {
  // Reports say who leads, and who has the slots that are missing here.
  if (std::holds_alternative<paxos::Heartbeat>(message) ||
      std::holds_alternative<paxos::Ask>(message))
    return;
  std::set<BoxNumber> receivers;
  for (const paxos::MemberId each : to) receivers.insert(each.value);
  if (const auto* decision = std::get_if<paxos::Decision>(&message)) {
    receivers.merge(box_.latest.groups.at(group_).hosts());  // also those that do not vote yet
    receivers.erase(box_.self);
    std::erase_if(receivers, [&](BoxNumber box) {
      const auto chosen = reference_for(box, *decision);
      if (chosen) box_.post(box, tagged(*chosen));
      return chosen.has_value();
    });
  }
  if (receivers.empty()) return;
  const std::string text = tagged(Consensus{group_, status_.id, member_.journal().epoch(),
                                            paxos::encode({box_.self}, message)});
  const bool is_vote = std::holds_alternative<paxos::P1a>(message) ||
                       std::holds_alternative<paxos::P1b>(message) ||
                       std::holds_alternative<paxos::P2b>(message);
  for (const BoxNumber box : receivers)
    is_vote&& logged_ ? box_.post_durably(box, text) : box_.post(box, text);
}

void Replica::record_vote(BoxNumber from, const paxos::P2b& vote) {
  if (vote.promised != vote.ballot) return;
  Votes& votes = votes_[from];
  if (votes.ballot != vote.ballot || votes.end != vote.slot) votes = {vote.ballot, vote.slot};
  votes.end = vote.slot + 1;
}

/// Nullopt unless the box is known to have the command. A ballot proposes one command for a slot,
/// so this replica's own acceptance shows which one the box has voted for.
std::optional<Chosen> Replica::reference_for(BoxNumber box, const paxos::Decision& decision) const {
  const auto votes = votes_.find(box);
  if (votes == votes_.end()) return std::nullopt;
  const auto& [ballot, first, end] = votes->second;
  if (decision.slot < first || decision.slot >= end) return std::nullopt;
  const paxos::Command* const proposed = member_.acceptor().find(ballot, decision.slot);
  if (!proposed || *proposed != decision.command) return std::nullopt;
  return Chosen{group_, member_.journal().epoch(), ballot, decision.slot,
                base::text_hash(decision.command)};
}

/// Whether both replicas vote in this epoch.
bool Replica::shares_epoch(BoxNumber box, ReplicaId id, std::uint64_t epoch) const {
  if (!applier_ || epoch != applier_->position().epoch) return false;
  const Voters& voters = applier_->position().voters;
  const auto votes = [&](BoxNumber each, ReplicaId as) {
    return voters.contains(each) && voters.at(each) == as;
  };
  return votes(box, id) && votes(box_.self, status_.id);
}

void Replica::receive(BoxNumber from, const Consensus& message) {
  const auto letter = applier_ ? paxos::decode(message.letter) : std::nullopt;
  if (!letter || letter->from.value != from || store_.is_backlogged()) return;
  const bool counts = std::visit(
      base::Match{
          [](const paxos::Ask&) { return false; },
          [](const paxos::Told&) { return false; },
          [&](const paxos::Decision&) { return message.epoch == applier_->position().epoch; },
          [&](const auto&) { return shares_epoch(from, message.sender, message.epoch); },
      },
      letter->message);
  if (const auto* vote = std::get_if<paxos::P2b>(&letter->message); vote && counts)
    record_vote(from, *vote);
  if (counts) member_.receive(*letter, *this);
  update_term();
}

/// A replica that has lost or replaced the command fetches the slot, like any that it has missed.
void Replica::receive(BoxNumber from, const Chosen& chosen) {
  if (!applier_ || chosen.epoch != applier_->position().epoch || store_.is_backlogged()) return;
  const paxos::Command* const command = member_.acceptor().find(chosen.ballot, chosen.slot);
  if (!command || base::text_hash(*command) != chosen.hash) return;
  count_state("decision learned without its command");
  member_.receive({{from}, paxos::Decision{chosen.slot, *command}}, *this);
  update_term();
}

void Replica::receive(BoxNumber from, const Confirm& message) {
  if (!shares_epoch(from, message.sender, message.epoch)) return;
  if (message.ballot.leader.value == box_.self) {
    if (term_) term_->reads().confirm(from, message);
  } else if (member_.acceptor().promised() <= message.ballot) {
    box_.post(from,
              tagged(Confirm{group_, status_.id, message.epoch, message.ballot, message.round}));
  }
}

/// Only applied decisions are valid in every epoch.
base::Rope Replica::applied_slots(const Fetch& fetch) const {
  base::Rope commands;
  if (fetch.log_first < member_.learner().first()) return commands;
  const paxos::Slot end = std::min(fetch.log_end, applier_->position().next);
  std::size_t bytes = 0;
  for (paxos::Slot slot = fetch.log_first;
       slot < end && bytes < kLogPageChunks * box_.settings.tuning.chunk_bytes; ++slot)
    bytes += commands.emplace_back(base::Bytes::of(*member_.learner().decision(slot))).size() +
             sizeof(paxos::Decision);
  return commands;
}

void Replica::receive(BoxNumber from, const Fetch& fetch) {
  if (fetch.move > 0 && !term_) return relay_.forward(from, fetch);
  if (fetch.index == 0 && fetch.move == 0 && applier_)
    uploads_.open(from, fetch, fetch.log_end > 0 ? applied_slots(fetch) : applier_->snapshot());
  if (fetch.index == 0 && fetch.move > 0 && term_)
    if (auto pieces = term_->export_move(fetch.move))
      uploads_.open(from, fetch, *std::move(pieces));
  uploads_.serve(from, fetch);
}

void Replica::receive(BoxNumber /*from*/, const Chunk& chunk) {
  if (term_) term_->receive(chunk);
  relay_.forward(chunk);
  if (const auto commands = log_download_ ? log_download_->receive(chunk) : std::nullopt)
    learn(*commands);
  auto snapshot = download_ ? download_->receive(chunk) : std::nullopt;
  if (!snapshot) return;
  download_.reset();
  const auto header =
      snapshot->empty() ? std::nullopt : decode<SnapshotHeader>(snapshot->front().view());
  if (!header || header->position.next < incoming_min_) return;
  count_state(applier_ ? "lagging replica got a snapshot" : "empty replica got a snapshot");
  incoming_ = *std::move(snapshot);
  store_snapshot(incoming_);
}

void Replica::learn(const base::Rope& commands) {
  const paxos::MemberId source{log_download_->source()};
  paxos::Slot slot = log_download_->request().log_first;
  const paxos::Slot wanted = log_download_->request().log_end;
  log_download_.reset();
  for (const base::Bytes& each : commands)
    member_.receive({source, paxos::Decision{slot++, std::string(each.view())}}, *this);
  update_term();
  if (commands.empty() || slot == wanted) return;
  count_state("catch-up in pages");
  asked_ = false;
  catch_up();
}

void Replica::update_term() {
  if (member_.leader().phase() != LeaderPhase::Active) return end_term();
  if (term_ || applier_->position().next < member_.leader().recovered_end()) return;
  // A reelected leader first proposes what its last term left, which would void new batches.
  if (applier_->position().next < member_.leader().next()) return;
  if (applier_->position().next > member_.leader().next()) return member_.resign();
  gate_.try_start(*applier_, true);
  if (!gate_.may_lead(*applier_)) {
    count_state("elected replica has another version");
    return member_.resign();
  }
  base::check(member_.leader().ballot() <= member_.acceptor().promised(),
              "a leader has promised its own ballot");
  term_.emplace(box_, *applier_,
                Confirm{group_, status_.id, applier_->position().epoch, member_.leader().ballot()},
                metrics_);
}

void Replica::end_term() {
  if (!term_) return;
  term_->release();
  term_->reads().cancel();
  term_.reset();
}

void Replica::catch_up() {
  if (download_ && download_->failed()) download_.reset();
  if (log_download_ && log_download_->failed()) log_download_.reset();
  const paxos::Slot next = applier_ ? applier_->position().next : 0;
  std::optional<BoxNumber> donor;
  std::pair<bool, paxos::Slot> best;  // whether its log suffices, and how far it is
  for (const BoxNumber box : box_.latest.groups.at(group_).hosts()) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || peer->epoch == 0) continue;
    if (applier_) member_.notice(peer->ballot, *this);
    if (peer->retained > next && applier_ && VersionGate::is_setback(*applier_, *peer)) continue;
    if (const std::pair offer(peer->retained <= next, peer->applied);
        peer->applied > next && offer > best) {
      best = offer;
      donor = box;
    }
  }
  if (download_ || log_download_ || !incoming_.empty() || store_.is_backlogged() || dormant_ ||
      is_held_back() || is_exiting_)
    return;
  auto better = tail_.outvoted_by();
  if (!better && applier_ && !term_) better = gate_.donor(*applier_, tail_);
  if (better && (best.first || !donor)) {
    donor = better;
    best.first = false;
  }
  if (!donor || std::exchange(asked_, true)) return;
  if (best.first) {
    // Decisions keep arriving meanwhile, so only the gap before them is needed.
    const auto known = member_.learner().decided().upper_bound(next);
    const paxos::Slot end = known == member_.learner().decided().end()
                                ? best.second
                                : std::min(best.second, known->first);
    log_download_.emplace(box_, *donor, Fetch{group_, group_, 0, 0, 0, next, end});
    return;
  }
  incoming_min_ = next;
  download_.emplace(box_, *donor, Fetch{group_, group_});
}

/// A voter that has just connected, or just reached this epoch, has missed the open requests.
void Replica::greet_voters() {
  const auto before = std::exchange(greeted_, {});
  for (const auto& [box, id] : applier_->position().voters) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || !shares_epoch(box, peer->id, peer->epoch)) continue;
    greeted_.emplace(box, peer->epoch);
    if (!before.contains({box, peer->epoch})) member_.leader().ask_again({box}, *this);
  }
}

/// Acceptors ignore a campaign for slots that they have truncated. A candidate that has learned
/// those slots meanwhile has to begin again.
bool Replica::is_campaign_stale() const {
  return std::ranges::any_of(applier_->position().voters, [&](const auto& voter) {
    const ReplicaStatus* status = status_of(box_.up, voter.first, group_);
    return status && campaign_first_ < std::min(status->retained, applier_->position().next);
  });
}

/// Reporting its own ballot would depose the leader, while the campaign still waits for the disk.
bool Replica::is_ballot_pending() const {
  return logged_ && member_.highest().leader.value == box_.self &&
         box_.platform->durable() < campaign_mark_;
}

void Replica::update_status() {
  base::check(has_durable_state(), "a replica reports only durable state");
  const LogPosition& at = applier_->position();
  const MachineState& state = applier_->machine().state();
  if (divergence_.empty()) divergence_ = applier_->divergence();
  status_ = {.id = status_.id,
             .epoch = at.epoch,
             .voters = at.voters,
             .settled = applier_->settled(),
             .retained = tail_.first(),
             .applied = at.next,
             .ballot = is_ballot_pending() ? status_.ballot : member_.highest(),
             .leads = term_.has_value(),
             .follows = status_.follows,
             .priority = status_.priority,
             .configured = applier_->configured(),
             .imported = state.imported,
             .bytes = applier_->state_bytes(),
             .deliveries = state.deliveries,
             .digest = state.digest,
             .confirmed = tail_.confirmed(at.voters),
             .problem = state.problem.empty() ? divergence_ : state.problem,
             .flushed = applier_->machine().flushed(),
             .connected = state.channels.connected(),
             .code = gate_.status(*applier_)};
  if (status_.problem.empty()) status_.problem = applier_->move_problem();
  status_.cause = state.cause;
  if (state.cause == Cause::None && !status_.problem.empty()) status_.cause = Cause::Other;
}

const ReplicaStatus& Replica::report() {
  if (has_durable_state())
    update_status();
  else if (const auto spec = box_.latest.spec.agents.find(box_.latest.groups.at(group_).agent);
           spec != box_.latest.spec.agents.end())
    status_.code.version = box_.settings.find_kind(spec->second.type)->version;
  if (is_held_back()) {
    status_.cause = Cause::HeldBack;
    status_.problem = held_back_text(box_.settings.box) + held_back_remedy();
  }
  return status_;
}

std::string Replica::held_back_remedy() const {
  const std::string& agent = box_.latest.groups.at(group_).agent;
  const auto spec = box_.latest.spec.agents.find(agent);
  const std::uint64_t call = box_.quarantine.fatal_call(group_);
  if (call == 0 || spec == box_.latest.spec.agents.end() ||
      !box_.settings.find_kind(spec->second.type)->is_store)
    return "; correct the program and restart the box";
  return fmt::format(
      "; it died in call {0:016x}. If no majority is left, stop its boxes, move the directories "
      "aside, start the boxes empty, and run `ovid restore FILE {1} DIRECTORY... --skip-call "
      "{0:016x}`",
      call, agent);
}

void Replica::review() {
  catch_up();
  if (!has_durable_state()) return;
  gate_.try_start(*applier_, false);
  if (const auto other = tail_.compare(applier_->position().voters, gate_.status(*applier_));
      other && divergence_.empty()) {
    divergence_ =
        fmt::format("is not deterministic: the replicas on boxes {} and {} had different effects",
                    box_.settings.box, box_.latest.box_name(*other));
    applier_->note(base::Severity::Error, divergence_);
  }
  if (const auto leader = leadership_of(box_.up, group_)) {
    if (logged_ && (!leader_ || leader_->box != leader->box)) {
      ++metrics_.leader_changes;
      applier_->note(base::Severity::Info,
                     "the leader is on box " + box_.latest.box_name(leader->box));
    }
    leader_ = leader;
  }
  greet_voters();
  if (member_.leader().phase() == LeaderPhase::Preparing && is_campaign_stale()) member_.resign();
  for (auto action = Election::Action::Campaign; action != Election::Action::None;) {
    update_term();
    update_status();
    const bool may_lead = (term_ || (gate_.may_lead(*applier_) && !steps_down())) &&
                          !gate_.yields_to_other_code(*applier_, term_.has_value());
    action = election_.review(
        status_,
        {member_.leader().phase() != LeaderPhase::Passive, leader_ && leader_->box == box_.self,
         applier_->warm(), may_lead && !download_ && incoming_.empty() && !store_.is_backlogged()});
    if (action == Election::Action::Campaign) {
      campaign_first_ = member_.learner().next();
      member_.campaign(*this);
      campaign_mark_ = box_.platform->written();
    }
    if (action == Election::Action::Resign) member_.resign();
  }
  if (term_) term_->review();
}

void Replica::tick() {
  asked_ = false;
  uploads_.expire();
  if (dormant_ && !is_held_back()) {
    Dormant stored = *std::exchange(dormant_, std::nullopt);
    recovering_ = true;
    load(std::move(stored.snapshot));
    replay({stored.journal.begin(), stored.journal.end()});
  }
  if (term_) term_->tick();
  if (!applier_ || std::exchange(beat_at_, applier_->position().next) == applier_->position().next)
    return;
  term_ ? member_.ring(paxos::Alarm::Lead, *this) : write_decisions();
}

bool Replica::turn() {
  write_snapshot(box_.settings.tuning.chunk_bytes);
  if (!has_durable_state()) return false;
  while (const auto alarm = alarms_.pop_due(box_.now())) member_.ring(*alarm, *this);
  if (term_) {
    term_->release();
    if (!steps_down())
      for (std::string& command : term_->take_proposals())
        member_.propose(std::move(command), *this);
  }
  if (term_ && steps_down() && !term_->has_uncommitted_batches()) {
    member_.resign();
    end_term();
  }
  truncate();
  check_invariants();
  const UrgentStatus urgent{.epoch = applier_->position().epoch,
                            .settled = applier_->settled(),
                            .round = member_.highest().round,
                            .phase = member_.leader().phase(),
                            .leads = term_.has_value(),
                            .configured = layout()->version,
                            .imported = applier_->machine().state().imported,
                            .flushed = applier_->machine().flushed(),
                            .used = applier_->machine().state().deliveries > 0,
                            .priority = status_.priority,
                            .follows = status_.follows,
                            .code = gate_.status(*applier_)};
  return std::exchange(announced_, urgent) != urgent;
}

void Replica::check_invariants() const {
  const LogPosition& at = applier_->position();
  base::check(at.next <= member_.learner().next(), "only decided slots are applied");
  base::check(at.next == tail_.end(), "the log tail ends at the applied slot");
  base::check(member_.learner().first() <= at.next, "only applied slots are truncated");
  if (!term_) return;
  base::check(at.voters.contains(box_.self), "the leader is a voter");
  base::check(at.next >= member_.leader().recovered_end(), "a term begins after recovery");
}

base::Time Replica::deadline() const {
  if (!has_durable_state()) return base::kNever;
  if (!term_) return alarms_.next();
  return std::min(alarms_.next(), steps_down() ? resign_at_ : term_->next_timer());
}

}  // namespace ovid::cluster
