#include "labs/three_phase_commit/settling.hpp"

#include <algorithm>

#include "labs/three_phase_commit/words.hpp"

namespace ovid::three_phase_commit {

void Settling::hear(base::NodeId from, const Idle& idle) {
  if (idle.question != question_) return;
  awaited_.erase(from);
  decisions_[from] = idle.decisions;
}

void Settling::lose(base::NodeId peer) {
  std::erase_if(asked_, [peer](const auto& each) { return each.first == peer; });
  awaited_.erase(peer);
  decisions_.erase(peer);
}

void Settling::ask(const Processes& up, agent::Effects& effects) {
  asks_ = true;
  awaited_ = up;
  decisions_.clear();
  send(up, Ask{++question_}, effects);
}

bool Settling::go_on(base::NodeId self, const Condition& condition, const Processes& up,
                     agent::Effects& effects) {
  if (!condition.quiet) {
    asks_ = false;  // what the others have answered does not count any more
    return false;
  }
  for (const auto& [asker, question] : std::exchange(asked_, {}))
    send(asker, Idle{question, condition.decisions}, effects);
  if (clients_.empty()) return false;
  if (!asks_) ask(up, effects);
  if (!awaited_.empty()) return false;
  const bool same = std::all_of(decisions_.begin(), decisions_.end(), [&](const auto& each) {
    return each.second == condition.decisions;
  });
  asks_ = false;
  if (!same && !condition.blocked) return true;
  Processes all = up;
  all.insert(self);
  for (const base::ClientId client : std::exchange(clients_, {})) {
    ours_.insert(client);
    effects.reply(client, {base::Bytes::of("settled " + text_of(all) + "\n")});
  }
  return false;
}

}  // namespace ovid::three_phase_commit
