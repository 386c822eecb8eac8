#include "replication/paxos/leader.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::paxos {

using Origin = Commander::Origin;

// A leader also sends its proposals to itself, and a node bounds such messages
// (agent::kLocalBytesMax), so even a long backlog is proposed through a window.
constexpr std::size_t kUndecidedBytesMax = std::size_t{8} << 20;
constexpr std::size_t kProposalOverheadBytes = 128;
constexpr std::size_t kRecoveringSlotsMax = 1024;

bool Leader::busy() const {
  return phase_ == Phase::Preparing || !commanders_.empty() || !waiting_.empty();
}

bool Leader::wants() const {
  return !waiting_.empty() ||
         std::any_of(commanders_.begin(), commanders_.end(),
                     [](const auto& each) { return each.second.origin() == Origin::Own; });
}

void Leader::prepare(const Ballot& ballot, Slot first, Outside& out) {
  base::check(ballot > ballot_, "a ballot is used once");
  base::check(ballot.leader == group_.self, "a leader uses only its own ballots");
  yield();
  phase_ = Phase::Preparing;
  ballot_ = ballot;
  scout_.emplace(group_, ballot, first);
  out.send(group_.members, P1a{ballot, first});
}

void Leader::propose(Command command, Outside& out) {
  waiting_.push_back(std::move(command));
  proceed(out);
}

/// Phase 2 for the commands that wait.
void Leader::proceed(Outside& out) {
  while (phase_ == Phase::Active && undecided_bytes_ < kUndecidedBytesMax) {
    if (!recovered_.empty()) {
      if (commanders_.size() >= kRecoveringSlotsMax) return;
      const Origin origin = take_waiting(recovered_.front()) ? Origin::Own : Origin::Found;
      command(next_, std::move(recovered_.front()), origin, out);
      recovered_.pop_front();
      continue;
    }
    if (waiting_.empty() || commanders_.size() >= slots_max_) return;
    while (holes_.contains(next_)) command(next_, kNoOp, Origin::Found, out);
    Command next = std::move(waiting_.front());
    waiting_.pop_front();
    while (slots_max_ != kUnlimited && !waiting_.empty() &&
           next.size() + waiting_.front().size() <= batch_bytes_) {
      out.count_state("requests share a slot");
      next += waiting_.front();
      waiting_.pop_front();
    }
    command(next_, std::move(next), Origin::Own, out);
  }
}

void Leader::hear(MemberId from, const P1b& answer, Outside& out) {
  if (phase_ != Phase::Preparing || answer.ballot != ballot_) return;
  if (answer.promised != ballot_) return yield();
  base::check(scout_ && scout_->ballot() == ballot_, "phase 1 has a scout of its ballot");
  if (answer.next != P1b::kNoMore) out.count_state("phase 1 in pages");
  const P1a* const asked = scout_->next(from);
  // A duplicate page must not start a second chain of questions.
  const bool advances = asked && answer.next > asked->first;
  scout_->hear(from, answer);
  if (scout_->adopted()) return lead(out);
  if (advances) out.send({from}, *scout_->next(from));
}

/// Finds what may have been decided, and proposes it again for the same slots ([PMS] section 3).
void Leader::lead(Outside& out) {
  base::check(commanders_.empty() && recovered_.empty(), "phase 2 begins with nothing proposed");
  const Scout scout = *std::exchange(scout_, std::nullopt);
  phase_ = Phase::Active;
  spare_nobody();
  waited_for_ = scout.first();
  next_ = scout.first();
  for (const auto& [slot, found] : scout.accepted()) {
    out.count_state("slot recovered by a new leader");
    while (next_ + recovered_.size() < slot) recovered_.push_back(kNoOp);
    recovered_.push_back(found.command);
  }
  recovered_end_ = next_ + recovered_.size();
  proceed(out);
}

void Leader::command(Slot slot, Command command, Origin origin, Outside& out) {
  base::check(phase_ == Phase::Active, "only an active leader proposes");
  base::check(slot == next_ && !commanders_.contains(slot), "slots are proposed once, in order");
  base::check(slot >= recovered_end_ || !recovered_.empty(), "recovered slots come first");
  undecided_bytes_ += command.size() + kProposalOverheadBytes;
  const auto commander =
      commanders_.emplace(slot, Commander({ballot_, slot, std::move(command)}, origin, spared_))
          .first;
  next_ = slot + 1;
  out.send(asked_, P2a{commander->second.proposal()});
}

bool Leader::take_waiting(const Command& command) {
  const auto found = std::find(waiting_.begin(), waiting_.end(), command);
  if (found == waiting_.end()) return false;
  waiting_.erase(found);
  return true;
}

std::optional<Decision> Leader::hear(MemberId from, const P2b& answer) {
  if (phase_ != Phase::Active || answer.ballot != ballot_) return std::nullopt;
  if (answer.promised != ballot_) {
    yield();
    return std::nullopt;
  }
  const auto found = commanders_.find(answer.slot);
  if (found == commanders_.end()) return std::nullopt;
  found->second.hear(from);
  if (!found->second.chosen(group_)) return std::nullopt;
  if (slots_max_ != kUnlimited && found->second.spared().empty()) prefer(found->second);
  return Decision{answer.slot, found->second.proposal().command};
}

void Leader::spare_nobody() {
  asked_ = group_.members;
  spared_.clear();
}

/// Whoever has answered first is asked for the next slots.
void Leader::prefer(const Commander& decided) {
  asked_.clear();
  spared_.clear();
  for (const MemberId each : group_.members) (decided.has(each) ? asked_ : spared_).push_back(each);
}

void Leader::learn(const Decision& decision, Outside& out) {
  const auto found = commanders_.find(decision.slot);
  if (found != commanders_.end()) {
    // If another command was decided, it was in a higher ballot: phase 1 had found a lower one.
    if (found->second.proposal().command != decision.command) {
      yield();
    } else {
      undecided_bytes_ -= decision.command.size() + kProposalOverheadBytes;
      commanders_.erase(found);
      base::check(commanders_.empty() == (undecided_bytes_ == 0), "undecided bytes add up");
    }
  }
  take_waiting(decision.command);
  proceed(out);
}

bool Leader::spares() const {
  return slots_max_ != kUnlimited &&
         std::any_of(commanders_.begin(), commanders_.end(),
                     [](const auto& each) { return !each.second.spared().empty(); });
}

void Leader::ask_spared(Outside& out) {
  for (auto& [slot, commander] : commanders_)
    if (slot < waited_for_ && !commander.spared().empty())
      out.send(commander.take_spared(), P2a{commander.proposal()});
  waited_for_ = next_;
}

void Leader::ask_again(Outside& out) const {
  for (const MemberId each : group_.members) ask_again(each, out);
}

void Leader::ask_again(MemberId acceptor, Outside& out) const {
  if (scout_)
    if (const P1a* question = scout_->next(acceptor)) out.send({acceptor}, *question);
  for (const auto& [slot, commander] : commanders_)
    if (!commander.has(acceptor)) out.send({acceptor}, P2a{commander.proposal()});
}

void Leader::yield() {
  phase_ = Phase::Passive;
  scout_.reset();
  std::deque<Command> own;
  for (const auto& [slot, commander] : commanders_)
    if (commander.origin() == Origin::Own) own.push_back(commander.proposal().command);
  commanders_.clear();
  recovered_.clear();
  undecided_bytes_ = 0;
  waiting_.insert(waiting_.begin(), std::make_move_iterator(own.begin()),
                  std::make_move_iterator(own.end()));
}

}  // namespace ovid::paxos
