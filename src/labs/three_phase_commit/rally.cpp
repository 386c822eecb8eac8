#include "labs/three_phase_commit/rally.hpp"

#include <algorithm>

#include "labs/three_phase_commit/recovery.hpp"

namespace ovid::three_phase_commit {

Rally::Progress Rally::go_on(agent::Effects& effects) {
  while (awaited_.empty()) {
    news_ = false;
    reports_[self_] = journal_.report(term_);
    if (!know_all(reports_)) return Progress::Blocked;
    if (!learn(effects) && !terminate(effects) && !teach(effects) && !bind(effects))
      return Progress::United;
  }
  return Progress::Waits;
}

bool Rally::learn(agent::Effects& effects) {
  const base::NodeId newest = newest_of(reports_);
  const Decision& last = reports_.at(newest).last;
  if (last.id <= journal_.last().id) return false;
  if (const auto& pending = journal_.pending(); pending && pending->transaction.id == last.id) {
    journal_.decide(last, effects);
  } else {
    send(newest, Fetch{}, effects);
    awaited_.insert(newest);
  }
  return true;
}

bool Rally::terminate(agent::Effects& effects) {
  const Termination left = three_phase_commit::terminate(reports_, journal_.last().id.number);
  const TransactionId& id = left.transaction.id;
  const RequestId& request = left.transaction.request.id;
  switch (left.step) {
    case Step::Nothing:
      return false;
    case Step::Abort:
      journal_.decide({id, request, Outcome::Abort}, effects);
      return true;
    case Step::Precommit:
      precommit(left, effects);
      return true;
    case Step::Commit:
      // A coordinator that has not taken part learns the transaction from the others.
      if (!journal_.pending() || journal_.pending()->transaction.id != id)
        journal_.start(left.transaction, effects);
      journal_.decide({id, request, Outcome::Commit}, effects);
      return true;
  }
  return false;
}

void Rally::precommit(const Termination& left, agent::Effects& effects) {
  Processes others = left.uncertain;
  if (others.contains(self_)) journal_.precommit(effects);
  others.erase(self_);
  if (others.empty()) return;
  awaited_ = others;
  crashes_.send(CrashPoint::Precommit, others, Precommit{left.transaction.id}, effects);
}

/// Who only lacks the end of the last transaction gets the decision, everybody else the whole
/// state.
bool Rally::teach(agent::Effects& effects) {
  const Decision& last = journal_.last();
  Processes undecided;
  for (const auto& [process, report] : reports_) {
    if (report.last == last && !report.pending) continue;
    awaited_.insert(process);
    if (report.pending && report.pending->transaction.id == last.id)
      undecided.insert(process);
    else
      send_state(journal_, process, effects);
  }
  if (!undecided.empty()) {
    if (last.outcome == Outcome::Commit)
      crashes_.send(CrashPoint::Commit, undecided, last, effects);
    else
      send(undecided, last, effects);
  }
  return !awaited_.empty();
}

/// After a total failure the last to fail knows everything by itself. If the others went on and it
/// died before it had written that down, it would do so again when it is alone. So it joins a group
/// with them first, or one of several who were the last together.
bool Rally::bind(agent::Effects& effects) {
  const Processes last = outlived(reports_);
  const auto knows = [this](base::NodeId each) {
    return each == self_ || reports_.at(each).group.live.contains(self_);
  };
  if (last.empty() || std::any_of(last.begin(), last.end(), knows)) return false;
  const base::NodeId bound = *last.begin();
  bound_ = {bound, group()};
  send(bound, Members{bound_->second}, effects);
  awaited_.insert(bound);
  return true;
}

Processes Rally::present() const {
  Processes all{self_};
  for (const auto& [process, report] : reports_) all.insert(process);
  return all;
}

Group Rally::group() const {
  std::uint64_t last = journal_.group().number;
  for (const auto& [process, report] : reports_) last = std::max(last, report.group.number);
  return {last + 1, present()};
}

void Rally::hear(base::NodeId from, const Report& report) {
  reports_[from] = report;
  awaited_.erase(from);
  news_ = true;
}

void Rally::hear(base::NodeId from, const Acknowledge& acknowledge) {
  const auto found = reports_.find(from);
  if (found == reports_.end()) return;
  auto& pending = found->second.pending;
  if (!pending || pending->transaction.id != acknowledge.id) return;
  pending->phase = Phase::Committable;
  awaited_.erase(from);
}

void Rally::hear(base::NodeId from, const Applied& applied) {
  const auto found = reports_.find(from);
  if (found == reports_.end() || applied.id != journal_.last().id) return;
  found->second.last = journal_.last();
  found->second.pending.reset();
  if (bound_ && bound_->first == from) found->second.group = bound_->second;
  awaited_.erase(from);
}

void Rally::hear(base::NodeId from, const State& state, agent::Effects& effects) {
  if (!awaited_.contains(from)) return;
  state_.begin(state);
  finish_state(from, effects);
}

void Rally::hear(base::NodeId from, const Songs& songs, agent::Effects& effects) {
  if (!awaited_.contains(from)) return;
  state_.add(songs);
  finish_state(from, effects);
}

void Rally::finish_state(base::NodeId from, agent::Effects& effects) {
  if (state_.finish(journal_, effects)) awaited_.erase(from);
}

void Rally::lose(base::NodeId peer) {
  reports_.erase(peer);
  awaited_.erase(peer);
}

}  // namespace ovid::three_phase_commit
