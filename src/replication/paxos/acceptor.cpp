#include "replication/paxos/acceptor.hpp"

#include <utility>

#include "core/base/check.hpp"

namespace ovid::paxos {

bool Acceptor::promise(const Ballot& ballot) {
  if (ballot <= promised_) return false;
  promised_ = ballot;
  return true;
}

bool Acceptor::accept(const PValue& proposal) {
  if (proposal.ballot < promised_) return false;
  promised_ = proposal.ballot;
  PValue& last = accepted_[proposal.slot];
  base::check(last.ballot <= proposal.ballot, "an acceptance is replaced only in a higher ballot");
  if (last.ballot == proposal.ballot) return false;  // a leader proposes one command in a ballot
  last = proposal;
  return true;
}

void Acceptor::restore(PValue accepted) {
  promise(accepted.ballot);
  const Slot slot = accepted.slot;
  accepted_.insert_or_assign(slot, std::move(accepted));
}

P1b Acceptor::answer(const P1a& question, std::size_t page_bytes) const {
  P1b answer{question.ballot, promised_};
  if (promised_ != question.ballot) return answer;
  std::size_t bytes = 0;
  for (auto each = accepted_.lower_bound(question.first); each != accepted_.end(); ++each) {
    base::check(each->second.ballot <= promised_, "nothing is accepted above the promise");
    if (bytes > 0 && bytes + each->second.command.size() > page_bytes) {
      answer.next = each->first;
      break;
    }
    bytes += each->second.command.size() + sizeof(PValue);
    answer.accepted.push_back(each->second);
  }
  return answer;
}

bool Acceptor::has(Slot slot, const Command& command) const {
  const auto found = accepted_.find(slot);
  return found != accepted_.end() && found->second.command == command;
}

const Command* Acceptor::find(const Ballot& ballot, Slot slot) const {
  const auto found = accepted_.find(slot);
  return found != accepted_.end() && found->second.ballot == ballot ? &found->second.command
                                                                    : nullptr;
}

}  // namespace ovid::paxos
