#include "labs/three_phase_commit/armed_crashes.hpp"

#include <utility>

namespace ovid::three_phase_commit {

void ArmedCrashes::begin(const TransactionId& transaction) {
  if (std::exchange(transaction_, transaction) != transaction) now_.merge(next_);
}

void ArmedCrashes::pass(CrashPoint point, agent::Effects& effects) const {
  if (!now_.contains(point)) return;
  effects.crash(point == CrashPoint::BeforeVote ? agent::Crash::AtOnce : agent::Crash::WhenSent);
}

void ArmedCrashes::send(CrashPoint point, const Processes& to, const Message& message,
                        agent::Effects& effects) const {
  const auto ordered = now_.find(point);
  if (ordered == now_.end()) return three_phase_commit::send(to, message, effects);
  Processes reached;
  for (const base::NodeId each : to)
    if (ordered->second.contains(each)) reached.insert(each);
  three_phase_commit::send(reached, message, effects);
  effects.crash(agent::Crash::WhenSent);
}

void ArmedCrashes::end(agent::Effects& effects) const {
  if (wait()) effects.crash(agent::Crash::WhenSent);
}

}  // namespace ovid::three_phase_commit
