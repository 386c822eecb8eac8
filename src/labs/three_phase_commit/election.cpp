#include "labs/three_phase_commit/election.hpp"

#include <algorithm>
#include <tuple>

namespace ovid::three_phase_commit {

bool prevails(const Lead& one, const Lead& other) {
  return std::tuple(one.current, one.term.number, other.term.coordinator) >
         std::tuple(other.current, other.term.number, one.term.coordinator);
}

Processes Peers::up() const {
  Processes all;
  for (const auto& [peer, greeting] : peers_) all.insert(peer);
  return all;
}

std::optional<Lead> Peers::leader() const {
  std::optional<Lead> best;
  for (const auto& [peer, greeting] : peers_) {
    const Lead* const lead = greeting ? std::get_if<Lead>(&*greeting) : nullptr;
    if (lead && (!best || prevails(*lead, *best))) best = *lead;
  }
  return best;
}

bool Peers::all_alone() const {
  return std::all_of(peers_.begin(), peers_.end(), [](const auto& each) {
    const Here* const here = each.second ? std::get_if<Here>(&*each.second) : nullptr;
    return here && !here->led;
  });
}

base::NodeId Peers::next_after(Term lost, base::NodeId self, Standing standing) const {
  for (const auto& [peer, greeting] : peers_)
    if (const Here* const here = greeting ? std::get_if<Here>(&*greeting) : nullptr)
      lost = std::max(lost, here->last);
  base::NodeId best = self;
  Standing most = standing;
  const auto is_sooner = [last = lost.coordinator](base::NodeId one, base::NodeId other) {
    return std::tuple(one <= last, one) < std::tuple(other <= last, other);
  };
  for (const auto& [peer, greeting] : peers_) {
    const Here* const here = greeting ? std::get_if<Here>(&*greeting) : nullptr;
    if (!here || here->standing < most) continue;
    if (here->standing > most || is_sooner(peer, best)) best = peer;
    most = here->standing;
  }
  return best;
}

}  // namespace ovid::three_phase_commit
