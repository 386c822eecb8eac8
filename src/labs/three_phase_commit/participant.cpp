#include "labs/three_phase_commit/participant.hpp"

#include <cstddef>
#include <utility>

namespace ovid::three_phase_commit {
namespace {

/// A url may be so much longer than the process's id is great (the labs' masters of 2017).
constexpr std::size_t kUrlBytes = 5;
/// The state of a process must fit into one value of its store.
constexpr std::size_t kPlaylistBytesMax = std::size_t{32} << 20;

}  // namespace

/// A delete is refused by order only.
bool Participant::agrees(const Operation& operation) {
  if (std::exchange(refuses_, false)) return false;
  if (!operation.url) return true;
  return operation.url->size() <= self_.value + kUrlBytes &&
         journal_.playlist().bytes() + operation.song.size() + operation.url->size() <=
             kPlaylistBytesMax;
}

void Participant::hear(base::NodeId coordinator, const VoteRequest& request,
                       agent::Effects& effects) {
  const Transaction& transaction = request.transaction;
  if (transaction.id.number != journal_.last().id.number + 1) return;
  crashes_.begin(transaction.id);
  crashes_.pass(CrashPoint::BeforeVote, effects);
  if (!journal_.pending() || journal_.pending()->transaction != transaction)
    journal_.start(transaction, effects);
  const bool yes = agrees(transaction.request.operation);
  // Who votes NO knows the decision.
  if (yes)
    journal_.vote_yes(effects);
  else
    journal_.decide({transaction.id, transaction.request.id, Outcome::Abort}, effects);
  send(coordinator, Vote{transaction.id, yes}, effects);
  crashes_.pass(CrashPoint::AfterVote, effects);
}

void Participant::hear(base::NodeId coordinator, const Precommit& precommit,
                       agent::Effects& effects) {
  const auto& pending = journal_.pending();
  if (!pending || pending->transaction.id != precommit.id) return;
  if (pending->phase != Phase::Committable) journal_.precommit(effects);
  send(coordinator, Acknowledge{precommit.id}, effects);
  crashes_.pass(CrashPoint::AfterAcknowledge, effects);
}

/// `Applied` does not wait until the decision is durable here: a process that has forgotten it is
/// still committable, or has not committed, and asks the others when it returns.
void Participant::hear(base::NodeId coordinator, const Decision& decision,
                       agent::Effects& effects) {
  const auto& pending = journal_.pending();
  const bool known = journal_.last().id == decision.id;
  const bool fits = decision.outcome == Outcome::Abort
                        ? decision.id.number == journal_.last().id.number + 1
                        : pending && pending->transaction.id == decision.id;
  if (!known && !fits) return;
  send(coordinator, Applied{decision.id}, effects);
  if (!known) journal_.decide(decision, effects);
}

}  // namespace ovid::three_phase_commit
