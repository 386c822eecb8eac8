#include "replication/paxos/member.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <utility>
#include <variant>

#include "core/base/check.hpp"

namespace ovid::paxos {
namespace {

using namespace std::chrono_literals;
using Phase = Leader::Phase;

/// Members that propose at the same time wait for random pauses of this length, doubled each time.
constexpr base::Duration kPauseMin = 8ms;
constexpr base::Duration kPauseMax = 500ms;
/// If so many campaigns after such pauses have failed, a ballot takes longer than that, on very
/// slow disks for example, and pauses grow on.
constexpr int kCampaignsMax = 3;
constexpr base::Duration kLongPauseMax = 8s;
/// Who leads asks again who has not answered after this time.
constexpr base::Duration kAnswerMin = 50ms;
constexpr base::Duration kAnswerMax = 100ms;

/// Decisions that are only late arrive before that.
constexpr base::Duration kGapPause = 50ms;
/// About a second after the gap was noticed nobody seems to know the decision.
constexpr int kGapTriesMax = 20;

// With one leader for all:
constexpr base::Duration kHeartbeat = 50ms;
/// Followers hear of all decisions of this time together. If a majority does not answer within it,
/// the others are asked as well.
constexpr base::Duration kRestPause = 5ms;
/// Without a heartbeat for so long, a follower wants to lead. The network says sooner that the
/// leader is down; this is for a leader that others see and that does not get through.
constexpr base::Duration kSilenceMin = 1s;
constexpr base::Duration kSilenceSpread = 1s;
/// Who starts waits so long for the heartbeat of a leader.
constexpr base::Duration kStartMin = 200ms;
constexpr base::Duration kStartSpread = 200ms;
/// So that the followers of a leader that is down do not all lead at once.
constexpr base::Duration kSuccessionSpread = 15ms;

/// Added to the wait before a retransmission: about a second for each MiB. Copies of large commands
/// would otherwise fill a slow link faster than it drains.
base::Duration transfer_time(std::size_t bytes) {
  return static_cast<int>(bytes / kPageBytes) * 30ms;
}

std::vector<MemberId> without(const std::vector<MemberId>& members, MemberId one) {
  std::vector<MemberId> others;
  std::copy_if(members.begin(), members.end(), std::back_inserter(others),
               [one](MemberId each) { return each != one; });
  return others;
}

}  // namespace

Member::Member(Group group, Propose propose, const Thresholds& thresholds)
    : group_(std::move(group)),
      others_(without(group_.members, group_.self)),
      propose_(propose),
      thresholds_(thresholds),
      leader_(group_, propose == Propose::Leader ? thresholds.pipeline_slots : Leader::kUnlimited,
              thresholds.batch_bytes) {}

void Member::start(const agent::Recovered& kept, Outside& out) {
  journal_.recover(kept);
  highest_ = acceptor_.promised();
  applied_ = learner_.first();
  apply(out);
  if (propose_ == Propose::Leader) await_leader(kStartMin, kStartSpread, out);
}

void Member::recover(std::string_view records) {
  journal_.recover({records});
  highest_ = acceptor_.promised();
}

void Member::skip_to(Slot slot, Outside& out) {
  if (slot > learner_.next()) leader_.yield();
  learner_.begin_at(slot);
  acceptor_.forget(slot);
  applied_ = std::max(applied_, slot);
  apply(out);
}

void Member::forget_votes(Slot before) {
  base::check(before <= learner_.next(), "only a decision replaces a vote");
  // The owner may announce a decision by referring to the vote.
  for (const Decision& each : untold_) before = std::min(before, each.slot);
  votes_from_ = std::max(votes_from_, before);
  acceptor_.forget(before);
}

void Member::reconfigure(std::vector<MemberId> members, Slot first, Outside& out) {
  tell_decisions(out);
  resign();
  journal_.begin_epoch(first);
  group_.members = std::move(members);
  others_ = without(group_.members, group_.self);
  end_ = first;
  applied_ = std::min(applied_, learner_.next());
}

/// Whoever is the first has a majority before the next one tries: that takes longer in large
/// groups.
void Member::await_leader(base::Duration least, base::Duration spread_of_three, Outside& out) {
  out.set(Alarm::Lead, least, least + spread_of_three * threes());
}

int Member::threes() const {
  return std::max(1, static_cast<int>(group_.members.size()) / 3);
}

void Member::propose(Command command, Outside& out) {
  if (propose_ == Propose::Leader && leader_.phase() != Phase::Active) {
    const bool is_led = led_by_ != Ballot() && led_by_.leader != group_.self;
    if (is_led) out.send({led_by_.leader}, Request{std::move(command)});
    return;
  }
  // Somebody else has led since.
  if (leader_.ballot() < highest_ && !leader_.busy()) leader_.yield();
  const bool tries = leader_.wants();
  leader_.propose(std::move(command), out);
  if (!tries && leader_.phase() == Phase::Passive) campaign(out);
  watch(out);
}

void Member::campaign(Outside& out) {
  if (highest_.round == std::numeric_limits<std::uint64_t>::max()) return;  // it was forged
  highest_ = {highest_.round + 1, group_.self};
  // Durable before anybody hears of it: after a crash this ballot must not be used again.
  acceptor_.promise(highest_);
  journal_.promise();
  journal_.write(out);
  base::check(acceptor_.promised() == highest_, "a candidate has promised its own ballot");
  leader_.prepare(highest_, learner_.next(), out);
  watch(out);
}

void Member::receive(const Letter& letter, Outside& out) {
  std::visit([&](const auto& message) { hear(letter.from, message, out); }, letter.message);
  watch(out);
}

void Member::hear(MemberId from, const P1a& m, Outside& out) {
  // A promise would make truncated slots look empty, and the leader would fill them. Every member
  // has reported them durable, so this message is stale or its sender has lost data.
  if (m.first < learner_.first()) return;
  notice(m.ballot, out);
  defer_to(m.ballot, out);
  if (acceptor_.promise(m.ballot)) journal_.promise();
  journal_.write(out);
  base::check(journal_.bytes() == 0, "a promise is written before it is sent");
  out.send({from}, answer(m, out));
}

/// A decided command is safe to propose in any ballot. It is reported with the candidate's own, so
/// that it prevails over the votes of all other acceptors.
P1b Member::answer(const P1a& question, Outside& out) const {
  P1b page = acceptor_.answer({question.ballot, std::max(question.first, votes_from_)},
                              thresholds_.page_bytes);
  if (page.promised != question.ballot || question.first >= votes_from_) return page;
  out.count_state("phase 1 answered from decisions");
  std::vector<PValue> decided;
  for (Decision& each : learner_.answer({question.first}, thresholds_.page_bytes).decisions)
    if (each.slot < votes_from_)
      decided.push_back({question.ballot, each.slot, std::move(each.command)});
  base::check(!decided.empty() && decided.front().slot == question.first,
              "a forgotten vote has a decision");
  if (const Slot end = decided.back().slot + 1; end < votes_from_)
    return {.ballot = page.ballot,
            .promised = page.promised,
            .next = end,
            .accepted = std::move(decided)};
  page.accepted.insert(page.accepted.begin(), decided.begin(), decided.end());
  return page;
}

void Member::hear(MemberId from, const P1b& m, Outside& out) {
  notice(m.promised, out);
  for (const PValue& each : m.accepted)
    page_command_bytes_ = std::max(page_command_bytes_, each.command.size());
  const Phase before = leader_.phase();
  leader_.hear(from, m, out);
  if (before == leader_.phase() || leader_.phase() != Phase::Active) return;
  led_by_ = leader_.ballot();
  kept_.clear();
  if (propose_ == Propose::Leader) beat(out);
}

void Member::hear(MemberId from, const P2a& m, Outside& out) {
  notice(m.proposal.ballot, out);
  defer_to(m.proposal.ballot, out);
  if (acceptor_.accept(m.proposal)) journal_.accept(m.proposal);
  journal_.write(out);
  base::check(journal_.bytes() == 0, "an acceptance is written before it is sent");
  base::check(acceptor_.promised() >= m.proposal.ballot, "an acceptance implies a promise");
  out.send({from}, P2b{m.proposal.ballot, acceptor_.promised(), m.proposal.slot});
}

void Member::hear(MemberId from, const P2b& m, Outside& out) {
  notice(m.promised, out);
  const auto decision = leader_.hear(from, m);
  if (!decision) return;
  announce(*decision, out);
  learn(*decision, out);
}

/// Followers who have clients of their own hear of it at once, after those before it.
void Member::announce(const Decision& decision, Outside& out) {
  untold_.push_back(decision);
  if (propose_ == Propose::Self || others_wait_) tell_decisions(out);
}

void Member::tell_decisions(Outside& out) {
  for (const Decision& each : std::exchange(untold_, {})) out.send(others_, each);
}

void Member::hear(MemberId, const Decision& m, Outside& out) {
  learn(m, out);
}

void Member::hear(MemberId from, const Ask& m, Outside& out) {
  // Who asks knows all that comes before. The leader that has told it may have crashed since.
  end_ = std::max(end_, m.first);
  out.send({from}, learner_.answer(m, thresholds_.page_bytes));
}

void Member::hear(MemberId from, const Told& m, Outside& out) {
  const Slot before = learner_.next();
  for (const Decision& each : m.decisions) {
    page_command_bytes_ = std::max(page_command_bytes_, each.command.size());
    learn(each, out);
  }
  end_ = std::max(end_, m.end);
  if (learner_.next() == before || learner_.next() >= m.end) return;
  out.count_state("catch-up in pages");
  out.send({from}, Ask{learner_.next(), m.round});
}

void Member::hear(MemberId, const Request& m, Outside& out) {
  others_wait_ = true;
  if (leader_.phase() == Phase::Active) leader_.propose(m.command, out);
}

void Member::hear(MemberId from, const Heartbeat& m, Outside& out) {
  notice(m.ballot, out);
  end_ = std::max(end_, m.end);
  if (m.ballot != highest_) return;
  led_by_ = m.ballot;
  await_leader(kSilenceMin, kSilenceSpread, out);
  forget_before(m.kept, out);
  const Slot interval = thresholds_.truncation_slots;
  // Also if nothing is new, when this was lost.
  if (learner_.next() < told_kept_ + interval && m.kept + 2 * interval > told_kept_) return;
  told_kept_ = learner_.next();
  journal_.write(out);
  out.send({from}, Kept{told_kept_});
}

void Member::hear(MemberId from, const Kept& m, Outside&) {
  kept_[from] = std::max(kept_[from], m.next);
}

void Member::hear(MemberId, const LeaveOut& m, Outside&) {
  leader_.leave_out(m.slot);
}

void Member::leave_out(Slot slot, Outside& out) {
  leader_.leave_out(slot);
  out.send(others_, LeaveOut{slot});
}

Slot Member::kept_by_all() const {
  if (kept_.size() < others_.size()) return kFirstSlot;
  Slot kept = learner_.next();
  for (const auto& [member, next] : kept_) kept = std::min(kept, next);
  return kept;
}

void Member::forget_before(Slot slot, Outside& out) {
  if (std::min(slot, released_) > learner_.first()) out.count_state("log truncated");
  learner_.forget(std::min(slot, released_));
  acceptor_.forget(learner_.first());
}

/// Whoever uses the highest ballot is the one to follow.
void Member::notice(const Ballot& ballot, Outside& out) {
  if (ballot <= highest_) return;
  highest_ = ballot;
  if (propose_ != Propose::Leader) return;
  if (leader_.phase() != Phase::Passive) leader_.yield();
  await_leader(kSilenceMin, kSilenceSpread, out);
}

/// Somebody gets on: a campaign now would only hinder it.
void Member::defer_to(const Ballot& ballot, Outside& out) {
  if (retry_ == Retry::Campaign && ballot == highest_ && ballot.leader != group_.self)
    out.set(Alarm::Retry, pause_ / 2, pause_);
}

void Member::learn(const Decision& decision, Outside& out) {
  leader_.learn(decision, out);
  if (!learner_.learn(decision)) return;
  journal_.decide(decision);
  // With one leader for all, a majority of durable acceptances is enough for an answer. But who is
  // not asked to accept anything writes nothing else, and its records must not pile up.
  if (propose_ == Propose::Self || journal_.bytes() > thresholds_.page_bytes) journal_.write(out);
  if (!leader_.wants()) {
    pause_ = {};
    campaigns_ = 0;
  }
  apply(out);
}

void Member::apply(Outside& out) {
  for (; applied_ < learner_.next(); ++applied_) {
    const Command* command = learner_.decision(applied_);
    base::check(command != nullptr, "no slot is forgotten before it is applied");
    out.apply(applied_, *command);
  }
}

bool Member::behind() const {
  return learner_.next() < std::max(learner_.end(), end_);
}

Member::Retry Member::next_retry() const {
  if (leader_.phase() != Phase::Passive) return leader_.busy() ? Retry::AskAgain : Retry::Nothing;
  return leader_.wants() ? Retry::Campaign : Retry::Nothing;
}

void Member::watch(Outside& out) {
  base::check(highest_ >= acceptor_.promised() && highest_ >= leader_.ballot(),
              "no ballot is above the highest");
  if (page_command_bytes_ > 0 && idle()) page_command_bytes_ = 0;
  if (propose_ == Propose::Leader && leader_.phase() == Phase::Passive) leader_.drop();
  if (const Retry next = next_retry(); next != retry_) {
    retry_ = next;
    if (next == Retry::AskAgain) {
      const base::Duration extra = transfer_time(leader_.undecided_bytes() + page_command_bytes_);
      out.set(Alarm::Retry, kAnswerMin * threes() + extra, kAnswerMax * threes() + extra);
    }
    if (next == Retry::Campaign) {
      if (pause_ >= kPauseMax) ++campaigns_;
      pause_ =
          std::clamp(2 * pause_, kPauseMin, campaigns_ > kCampaignsMax ? kLongPauseMax : kPauseMax);
      out.set(Alarm::Retry, pause_ / 2, pause_);
    }
  }
  if (!rest_set_ && (!untold_.empty() || leader_.spares())) {
    out.set(Alarm::Rest, kRestPause, kRestPause);
    rest_set_ = true;
  }
  if (behind() && !gap_set_) {
    const base::Duration pause = kGapPause * threes() + transfer_time(page_command_bytes_);
    out.set(Alarm::Gap, pause, pause);
    gap_set_ = true;
  }
}

void Member::ring(Alarm alarm, Outside& out) {
  switch (alarm) {
    case Alarm::Retry:
      retry_ = Retry::Nothing;
      if (next_retry() == Retry::AskAgain) leader_.ask_again(out);
      if (next_retry() == Retry::Campaign) campaign(out);
      break;
    case Alarm::Gap:
      gap_set_ = false;
      fill_gap(out);
      break;
    case Alarm::Lead:
      leader_.phase() == Phase::Active ? beat(out) : campaign(out);
      break;
    case Alarm::Rest:
      rest_set_ = false;
      tell_decisions(out);
      leader_.ask_spared(out);
      break;
  }
  watch(out);
}

void Member::fill_gap(Outside& out) {
  if (!behind()) {
    gap_tries_ = 0;
  } else if (gap_tries_++ < kGapTriesMax) {
    out.send(others_, Ask{learner_.next()});
  } else {
    gap_tries_ = 0;
    if (propose_ == Propose::Self) campaign(out);
  }
}

void Member::beat(Outside& out) {
  const Slot kept = kept_by_all();
  leader_.spare_nobody();  // another majority may be faster now
  journal_.write(out);     // it has kept them as well
  forget_before(kept, out);
  tell_decisions(out);
  others_wait_ = false;
  out.send(others_, Heartbeat{leader_.ballot(), learner_.next(), kept});
  out.set(Alarm::Lead, kHeartbeat, kHeartbeat);
}

void Member::up(MemberId other, Outside& out) {
  out.send({other}, Ask{learner_.next()});
  leader_.ask_again(other, out);
  pause_ = {};
  if (retry_ == Retry::Campaign) retry_ = Retry::Nothing;  // a new pause
  watch(out);
}

void Member::down(MemberId other, Outside& out) {
  // It may have told its last decisions to some only.
  out.send(others_, Ask{learner_.next()});
  if (propose_ == Propose::Leader && highest_.leader == other && highest_ != Ballot())
    await_leader({}, kSuccessionSpread, out);
}

}  // namespace ovid::paxos
