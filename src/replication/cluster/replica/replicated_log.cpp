#include "replication/cluster/replica/replicated_log.hpp"

#include <algorithm>
#include <chrono>
#include <variant>

#include "core/base/check.hpp"
#include "core/base/match.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

/// The size of a page of log slots.
constexpr std::size_t kLogPageChunks = 4;
constexpr std::size_t kRotatedBytesMax = std::size_t{16} << 20;
/// Snapshots replace the journal, so Paxos writes no checkpoint.
constexpr std::size_t kNoCheckpoint = std::size_t{1} << 60;
/// Added to the retransmission timeouts of Paxos. A session loses nothing, so on a long path
/// earlier copies would only fill the link.
constexpr base::Duration kResendDelay = std::chrono::seconds(1);
/// So much may be undecided, or else about as much as has been decided in the last tick.
constexpr std::size_t kUndecidedBytesMin = std::size_t{512} << 10;
constexpr std::size_t kUndecidedWindowMax = std::size_t{2} << 20;

}  // namespace

ReplicatedLog::ReplicatedLog(Context& box, ReplicaStore& store,
                             std::function<void(paxos::Slot)> on_decision)
    : box_(box),
      store_(store),
      group_(store.manifest().group),
      is_stored_(box.latest.groups.at(group_).is_durable()),
      on_decision_(std::move(on_decision)),
      member_({{box.self}, {{box.self}}}, paxos::Propose::Leader,
              {.page_bytes = box.settings.tuning.chunk_bytes,
               .batch_bytes = 0,
               .checkpoint_bytes = kNoCheckpoint,
               .pipeline_slots = box.latest.groups.at(group_).logging == Logging::Keyed
                                     ? kKeyedPipelineSlotsMax
                                     : paxos::Thresholds().pipeline_slots}) {}

void ReplicatedLog::check_invariants() const {
  const auto is_own = [this](const paxos::Ballot& ballot) {
    return ballot.leader.value == box_.self && ballot <= acceptor().promised();
  };
  if (leader().phase() != paxos::Leader::Phase::Passive) {
    base::check(is_own(leader().ballot()), "a candidate has promised its own ballot");
    base::check(campaign_.first <= learner().next(), "phase 1 skips no undecided slot");
  }
  base::check(unproposed_.empty() || (leader().phase() == paxos::Leader::Phase::Active &&
                                      leader().undecided_bytes() > 0),
              "a command waits only for the decision of earlier ones");
  for (const auto& [box, asked] : asked_)
    base::check(is_own(asked.ballot) && epoch() <= asked.first && asked.first < asked.end,
                "a decision refers only to this replica's requests in this epoch");
  base::check(greeted_.empty() || greeted_.begin()->second <= epoch(),
              "no voter is greeted for a later epoch");
}

bool ReplicatedLog::can_rotate(paxos::Slot first) const {
  const auto& decided = learner().decided();
  std::size_t bytes = 0;
  for (auto each = decided.lower_bound(first); each != decided.end(); ++each) {
    bytes += each->second.size() + sizeof(paxos::PValue);
    if (bytes > kRotatedBytesMax) return false;
  }
  return true;
}

void ReplicatedLog::rotate(paxos::Slot first) {
  write_decisions();
  store_.rotate(member_.journal().records_from(first));
}

void ReplicatedLog::enter_epoch(const LogPosition& at) {
  std::vector<paxos::MemberId> members;
  for (const auto& [box, id] : at.voters) members.push_back({box});
  member_.reconfigure(std::move(members), at.epoch, *this);
  asked_.clear();
}

void ReplicatedLog::keep(std::string_view records) {
  if (is_stored_) store_.append(records);
}

void ReplicatedLog::set(paxos::Alarm alarm, base::Duration min, base::Duration max) {
  if (alarm == paxos::Alarm::Lead) return;  // the election decides that
  const bool resends = alarm == paxos::Alarm::Retry || alarm == paxos::Alarm::Gap;
  const base::Duration delay = box_.between(min, max) + (resends ? kResendDelay : base::Duration());
  if (alarm == paxos::Alarm::Retry) resend_delay_ = delay;
  alarms_.set(alarm, box_.now() + delay);
}

void ReplicatedLog::apply(paxos::Slot slot, const paxos::Command& command) {
  if (leader().phase() == paxos::Leader::Phase::Active) {
    decided_bytes_ += command.size();
    // While slots are decided in order, the later ones are still on their way.
    if (leader().busy()) alarms_.set(paxos::Alarm::Retry, box_.now() + resend_delay_);
  }
  on_decision_(slot);
}

void ReplicatedLog::propose(std::vector<std::string> commands, bool is_gradual) {
  for (std::string& each : commands) unproposed_.push_back(std::move(each));
  if (leader().phase() != paxos::Leader::Phase::Active) unproposed_.clear();
  const std::size_t window =
      std::clamp(decided_bytes_ / 2, kUndecidedBytesMin, kUndecidedWindowMax);
  for (; !unproposed_.empty() && (!is_gradual || leader().undecided_bytes() < window);
       unproposed_.pop_front())
    member_.propose(std::move(unproposed_.front()), *this);
}

void ReplicatedLog::send(const std::vector<paxos::MemberId>& to, const paxos::Message& message) {
  // Reports say who leads, and who has the slots that are missing here.
  if (std::holds_alternative<paxos::Heartbeat>(message) ||
      std::holds_alternative<paxos::Ask>(message))
    return;
  std::set<BoxNumber> receivers;
  for (const paxos::MemberId each : to) receivers.insert(each.value);
  if (const auto* request = std::get_if<paxos::P2a>(&message))
    for (const BoxNumber box : receivers) record_request(box, request->proposal);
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
  const std::string text = tagged(
      Consensus{group_, store_.manifest().replica, epoch(), paxos::encode({box_.self}, message)});
  const bool is_vote = std::holds_alternative<paxos::P1a>(message) ||
                       std::holds_alternative<paxos::P1b>(message) ||
                       std::holds_alternative<paxos::P2b>(message);
  for (const BoxNumber box : receivers)
    (is_vote && is_stored_) ? box_.post_durably(box, text) : box_.post(box, text);
}

/// A voter that is not connected, or is in another epoch, drops the request.
void ReplicatedLog::record_request(BoxNumber to, const paxos::PValue& proposal) {
  if (!greeted_.contains({to, epoch()})) return;
  Asked& asked = asked_[to];
  if (asked.ballot != proposal.ballot || proposal.slot < asked.first || proposal.slot > asked.end)
    asked = {proposal.ballot, proposal.slot, proposal.slot};
  asked.end = std::max(asked.end, proposal.slot + 1);
}

/// Nullopt unless the box has been sent the command, which arrives first unless the session
/// has ended. A ballot proposes one command for a slot, so this replica's own acceptance shows
/// which one that was.
std::optional<Chosen> ReplicatedLog::reference_for(BoxNumber box,
                                                   const paxos::Decision& decision) const {
  const auto asked = asked_.find(box);
  if (asked == asked_.end()) return std::nullopt;
  const auto& [ballot, first, end] = asked->second;
  if (decision.slot < first || decision.slot >= end) return std::nullopt;
  const paxos::Command* const proposed = member_.acceptor().find(ballot, decision.slot);
  if (!proposed || *proposed != decision.command) return std::nullopt;
  return Chosen{group_, epoch(), ballot, decision.slot, base::text_hash(decision.command)};
}

bool ReplicatedLog::shares_epoch(BoxNumber box, ReplicaId id, std::uint64_t epoch,
                                 const LogPosition& at) const {
  const auto votes = [&](BoxNumber each, ReplicaId as) {
    return at.voters.contains(each) && at.voters.at(each) == as;
  };
  return epoch == at.epoch && is_current(at) && votes(box, id) &&
         votes(box_.self, store_.manifest().replica);
}

bool ReplicatedLog::receive(BoxNumber from, const Consensus& message, const LogPosition& at) {
  const auto letter = paxos::decode(message.letter);
  if (!letter || letter->from.value != from || store_.is_backlogged()) return false;
  const bool counts = std::visit(
      base::Match{
          [](const paxos::Ask&) { return false; },
          [](const paxos::Told&) { return false; },
          [&](const paxos::Decision&) { return message.epoch == at.epoch && is_current(at); },
          [&](const auto&) { return shares_epoch(from, message.sender, message.epoch, at); },
      },
      letter->message);
  if (counts) member_.receive(*letter, *this);
  return true;
}

/// A replica that has lost or replaced the command fetches the slot, like any that it has missed.
bool ReplicatedLog::receive(BoxNumber from, const Chosen& chosen, const LogPosition& at) {
  if (chosen.epoch != at.epoch || !is_current(at) || store_.is_backlogged()) return false;
  const paxos::Command* const command = member_.acceptor().find(chosen.ballot, chosen.slot);
  if (!command || base::text_hash(*command) != chosen.hash) return false;
  count_state("decision learned without its command");
  member_.receive({{from}, paxos::Decision{chosen.slot, *command}}, *this);
  return true;
}

void ReplicatedLog::learn(BoxNumber source, paxos::Slot first, const base::Rope& commands) {
  for (const base::Bytes& each : commands)
    member_.receive({{source}, paxos::Decision{first++, std::string(each.view())}}, *this);
}

base::Rope ReplicatedLog::applied_slots(const Fetch& fetch, const LogPosition& at) const {
  base::Rope commands;
  if (fetch.log_first < member_.learner().first()) return commands;
  const paxos::Slot end = std::min(fetch.log_end, at.next);
  std::size_t bytes = 0;
  for (paxos::Slot slot = fetch.log_first;
       slot < end && bytes < kLogPageChunks * box_.settings.tuning.chunk_bytes; ++slot)
    bytes += commands.emplace_back(base::Bytes::of(*member_.learner().decision(slot))).size() +
             sizeof(paxos::Decision);
  return commands;
}

void ReplicatedLog::campaign() {
  unproposed_.clear();
  campaign_.first = member_.learner().next();
  member_.campaign(*this);
  campaign_.ballot.arm(*box_.platform);
}

bool ReplicatedLog::is_ballot_pending() const {
  return is_stored_ && member_.highest().leader.value == box_.self && !campaign_.ballot.passed();
}

void ReplicatedLog::notice_ballots() {
  for (const BoxNumber box : box_.latest.groups.at(group_).hosts())
    if (const ReplicaStatus* peer = status_of(box_.up, box, group_);
        box != box_.self && peer && peer->epoch > 0)
      member_.notice(peer->ballot, *this);
}

/// A voter that has just connected, or just reached this epoch, has missed the open requests.
void ReplicatedLog::greet_voters(const LogPosition& at) {
  const auto before = std::exchange(greeted_, {});
  for (const auto& [box, id] : at.voters) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || !shares_epoch(box, peer->id, peer->epoch, at)) continue;
    greeted_.emplace(box, peer->epoch);
    if (!before.contains({box, peer->epoch})) member_.leader().ask_again({box}, *this);
  }
}

/// Acceptors ignore a campaign for slots that they have truncated. A candidate that has learned
/// those slots meanwhile has to begin again.
bool ReplicatedLog::is_campaign_stale(const LogPosition& at) const {
  return std::ranges::any_of(at.voters, [&](const auto& voter) {
    const ReplicaStatus* status = status_of(box_.up, voter.first, group_);
    return status && campaign_.first < std::min(status->retained, at.next);
  });
}

void ReplicatedLog::review(const LogPosition& at) {
  greet_voters(at);
  if (leader().phase() == paxos::Leader::Phase::Preparing && is_campaign_stale(at)) resign();
}

void ReplicatedLog::tick(const LogPosition& at, bool leads) {
  decided_bytes_ /= 2;
  if (std::exchange(applied_at_tick_, at.next) == at.next) return;
  leads ? member_.ring(paxos::Alarm::Lead, *this) : write_decisions();
}

void ReplicatedLog::fire_due_timers() {
  while (const auto alarm = alarms_.pop_due(box_.now())) member_.ring(*alarm, *this);
}

}  // namespace ovid::cluster
