#include "labs/three_phase_commit/coordinator.hpp"

#include <algorithm>
#include <utility>

namespace ovid::three_phase_commit {

bool Coordinator::is_quiet() const {
  return stage_ == Stage::Blocked ||
         (stage_ == Stage::Ready && requests_.empty() && !rally_.has_news());
}

void Coordinator::begin(const Processes& peers, agent::Effects& effects) {
  rally_.await(peers);
  go_on(effects);
}

void Coordinator::joined(agent::Effects& effects) {
  // The master counts a process as dead that was to crash in the transaction that is over now.
  if (parts_.crashes.wait()) return parts_.crashes.end(effects);
  if (!std::exchange(announced_, true)) parts_.announcer.announce(self_, effects);
}

/// Does everything that needs no answer.
void Coordinator::go_on(agent::Effects& effects) {
  const bool between = stage_ == Stage::Ready || stage_ == Stage::Blocked;
  if (stage_ == Stage::Rallies || (between && rally_.has_news())) rally(effects);
  if (stage_ == Stage::Ready && !requests_.empty() && !parts_.crashes.wait()) start(effects);
}

void Coordinator::rally(agent::Effects& effects) {
  const Processes present = rally_.present();
  switch (rally_.go_on(effects)) {
    case Rally::Progress::Waits:
      stage_ = Stage::Rallies;
      return;
    case Rally::Progress::Blocked:
      stage_ = Stage::Blocked;
      send(present, Blocked{}, effects);
      if (!std::exchange(announced_, true) || std::exchange(asked_, false))
        parts_.announcer.announce(self_, effects);
      return;
    case Rally::Progress::United:
      stage_ = Stage::Ready;
      asked_ = false;
      // Durable here before anybody goes on in this group, perhaps alone.
      parts_.journal.join(rally_.group(), effects);
      send(present, Members{parts_.journal.group()}, effects);
      return;
  }
}

void Coordinator::start(agent::Effects& effects) {
  Journal& journal = parts_.journal;
  transaction_ = {{journal.last().id.number + 1, term_}, rally_.present(), requests_.front()};
  requests_.pop_front();
  participants_ = awaited_ = transaction_.participants;
  stage_ = Stage::Votes;
  parts_.crashes.begin(transaction_.id);
  journal.start(transaction_, effects);
  parts_.crashes.send(CrashPoint::VoteRequest, participants_, VoteRequest{transaction_}, effects);
}

void Coordinator::precommit(agent::Effects& effects) {
  stage_ = Stage::Precommits;
  awaited_ = participants_;
  parts_.journal.precommit(effects);
  parts_.crashes.send(CrashPoint::Precommit, participants_, Precommit{transaction_.id}, effects);
}

void Coordinator::decide(Outcome outcome, agent::Effects& effects) {
  stage_ = Stage::Decides;
  awaited_ = participants_;
  const Decision decision{transaction_.id, transaction_.request.id, outcome};
  if (parts_.journal.last() != decision) parts_.journal.decide(decision, effects);
  if (outcome == Outcome::Commit)
    parts_.crashes.send(CrashPoint::Commit, participants_, decision, effects);
  else
    send(participants_, decision, effects);
}

void Coordinator::finish(agent::Effects& effects) {
  stage_ = Stage::Ready;
  const RequestId& request = transaction_.request.id;
  send(request.origin, Finished{request}, effects);
  if (request.origin != self_) parts_.crashes.end(effects);
}

void Coordinator::hear(base::NodeId from, const Report& report, agent::Effects& effects) {
  if (report.term != term_) return;
  rally_.hear(from, report);
  go_on(effects);
}

/// While the coordinator waits for others to return, it cannot say when the answer comes. The
/// lab's master reads nothing else until it has an answer, and takes this one for it.
void Coordinator::hear(base::NodeId, const Request& request, agent::Effects& effects) {
  if (const auto last = decided_.find(request.id.origin);
      last != decided_.end() && request.id <= last->second)
    return;
  requests_.push_back(request);
  if (stage_ == Stage::Blocked) parts_.announcer.announce(self_, effects);
  asked_ |= stage_ == Stage::Rallies;
  go_on(effects);
}

void Coordinator::hear(base::NodeId from, const Vote& vote, agent::Effects& effects) {
  if (stage_ == Stage::Votes && vote.id == transaction_.id && !vote.yes)
    return decide(Outcome::Abort, effects);
  answer(from, vote.id, Stage::Votes, effects);
}

void Coordinator::hear(base::NodeId from, const Acknowledge& acknowledge, agent::Effects& effects) {
  rally_.hear(from, acknowledge);
  answer(from, acknowledge.id, Stage::Precommits, effects);
  go_on(effects);
}

void Coordinator::hear(base::NodeId from, const Applied& applied, agent::Effects& effects) {
  rally_.hear(from, applied);
  answer(from, applied.id, Stage::Decides, effects);
  go_on(effects);
}

void Coordinator::hear(base::NodeId from, const State& state, agent::Effects& effects) {
  rally_.hear(from, state, effects);
  go_on(effects);
}

void Coordinator::hear(base::NodeId from, const Songs& songs, agent::Effects& effects) {
  rally_.hear(from, songs, effects);
  go_on(effects);
}

/// Of a participant, for the present phase. After the last one the next phase begins.
void Coordinator::answer(base::NodeId from, const TransactionId& id, Stage stage,
                         agent::Effects& effects) {
  if (stage_ != stage || id != transaction_.id) return;
  awaited_.erase(from);
  if (!awaited_.empty()) return;
  if (stage == Stage::Votes) return precommit(effects);
  if (stage == Stage::Precommits) return decide(Outcome::Commit, effects);
  finish(effects);
}

/// Who dies before it has voted has not agreed. After a YES the others go on without it.
void Coordinator::lose(base::NodeId peer, agent::Effects& effects) {
  std::erase_if(requests_, [peer](const Request& each) { return each.id.origin == peer; });
  rally_.lose(peer);
  participants_.erase(peer);
  if (stage_ == Stage::Votes && awaited_.contains(peer)) {
    decide(Outcome::Abort, effects);
  } else if (stage_ >= Stage::Votes && awaited_.contains(peer)) {
    answer(peer, transaction_.id, stage_, effects);
  }
  go_on(effects);
}

void Coordinator::forget(const RequestId& request) {
  RequestId& last = decided_[request.origin];
  last = std::max(last, request);
  std::erase_if(requests_, [&](const Request& each) { return each.id == request; });
}

}  // namespace ovid::three_phase_commit
