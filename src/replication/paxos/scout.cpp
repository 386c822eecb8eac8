#include "replication/paxos/scout.hpp"

namespace ovid::paxos {

Scout::Scout(const Group& group, const Ballot& ballot, Slot first)
    : ballot_(ballot), first_(first), majority_(group.majority()) {
  for (const MemberId each : group.members) questions_.emplace(each, P1a{ballot, first});
}

void Scout::hear(MemberId from, const P1b& answer) {
  const auto question = questions_.find(from);
  if (question == questions_.end()) return;
  for (const PValue& each : answer.accepted) {
    PValue& highest = accepted_[each.slot];
    if (highest.ballot < each.ballot) highest = each;
  }
  if (answer.next == P1b::kNoMore) {
    questions_.erase(question);
    ++complete_;
  } else if (answer.next > question->second.first) {  // otherwise an old answer
    question->second.first = answer.next;
  }
}

bool Scout::adopted() const {
  return complete_ >= majority_;
}

const P1a* Scout::next(MemberId acceptor) const {
  const auto question = questions_.find(acceptor);
  return question == questions_.end() ? nullptr : &question->second;
}

}  // namespace ovid::paxos
