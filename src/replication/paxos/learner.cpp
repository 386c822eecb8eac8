#include "replication/paxos/learner.hpp"

#include <algorithm>
#include <limits>

#include "core/base/check.hpp"

namespace ovid::paxos {

void Learner::check_invariants() const {
  base::check(first_ <= next_ && decided_.size() >= next_ - first_, "the decided prefix is whole");
  base::check(!decided_.contains(next_), "the next slot is undecided");
  base::check(decided_.empty() || decided_.begin()->first >= first_, "forgotten slots are gone");
}

bool Learner::learn(const Decision& decision) {
  if (decision.slot == std::numeric_limits<Slot>::max()) return false;  // it has no successor
  if (decision.slot < first_ || !decided_.emplace(decision.slot, decision.command).second)
    return false;
  while (decided_.contains(next_)) ++next_;
  check_invariants();
  return true;
}

void Learner::forget(Slot before) {
  first_ = std::clamp(before, first_, next_);
  decided_.erase(decided_.begin(), decided_.lower_bound(first_));
}

void Learner::begin_at(Slot first) {
  next_ = std::max(next_, first);
  forget(first);
  while (decided_.contains(next_)) ++next_;
  check_invariants();
}

void Learner::discard_from(Slot slot) {
  decided_.erase(decided_.lower_bound(slot), decided_.end());
  next_ = std::clamp(slot, first_, next_);
  check_invariants();
}

const Command* Learner::decision(Slot slot) const {
  const auto found = decided_.find(slot);
  return found == decided_.end() ? nullptr : &found->second;
}

Told Learner::answer(const Ask& question, std::size_t page_bytes) const {
  Told answer{question.round, end()};
  std::size_t bytes = 0;
  for (auto each = decided_.lower_bound(question.first); each != decided_.end(); ++each) {
    if (bytes > 0 && bytes + each->second.size() > page_bytes) break;
    bytes += each->second.size() + sizeof(Decision);
    answer.decisions.push_back({each->first, each->second});
  }
  return answer;
}

}  // namespace ovid::paxos
