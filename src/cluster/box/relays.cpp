#include "cluster/box/relays.hpp"

#include <algorithm>

namespace ovid::cluster {

const Machine* Relays::machine_of(GroupId group) const {
  const Term* term = replicas_.term(group);
  if (!term || box_.stopping) return nullptr;
  const Machine& machine = term->committed();
  // A restore reuses the numbers of messages and tasks, so the calls of the relays before it must
  // never reach the groups after it. The latest layout routes them, and fences the former groups.
  const GroupPlan& plan = box_.latest.groups.at(group);
  if (plan.logging != Logging::Keyed || plan.fenced || plan.restored) return nullptr;
  if (plan.paused || machine.wiring().plan.paused) return nullptr;
  // The tasks of a log that has yet to switch belong to other code.
  const bool runs = machine.state().phase == Phase::Running &&
                    machine.state().version == box_.code_of(group).version;
  return runs ? &machine : nullptr;
}

void Relays::retire() {
  std::erase_if(relays_, [this](const auto& each) { return !machine_of(each.first); });
}

void Relays::work() {
  retire();
  if (!box_.settings.make_relay) return;
  for (const auto& each : replicas_.all()) {
    const GroupId group = each.first;
    const Machine* machine = machine_of(group);
    if (!machine) continue;
    std::unique_ptr<Relay>& relay = relays_[group];
    const auto log = [this, group](base::Severity severity, const std::string& text) {
      box_.perform(agent::Note{severity, box_.latest.group_name(group) + ": " + text});
    };
    const Wiring& wiring = machine->wiring();
    if (!relay)
      relay = box_.settings.make_relay(
          {calls_, wiring.plan.agent, wiring.agent.type, [this] { return box_.now(); }, log});
    relay->work(machine->table(), wiring.served_slots);
  }
}

base::Time Relays::deadline() const {
  base::Time next = base::kNever;
  for (const auto& [group, relay] : relays_) next = std::min(next, relay->deadline());
  return next;
}

void Relays::complete(Report& own) const {
  for (const auto& [group, relay] : relays_)
    if (const Machine* machine = machine_of(group); machine && own.replicas.contains(group))
      own.replicas.at(group).keyed =
          relay->status(machine->table(), machine->wiring().agent.attributes);
}

}  // namespace ovid::cluster
