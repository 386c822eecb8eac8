#include "replication/cluster/box/relays.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "replication/cluster/layout/agent_versions.hpp"

namespace ovid::cluster {
namespace {

/// A box stays up after a failback, so only the timeouts of its attempts limit that drain.
constexpr base::Duration kUnlimitedDrainTime = std::chrono::years(1);
/// A successor may still win this long after the leader has last named it.
constexpr base::Duration kFailbackTimeMax = std::chrono::seconds(5);

const TaskClaims& claims_in(const std::map<std::string, TaskClaims>& all,
                            const std::string& agent) {
  static const TaskClaims kNone;
  const auto found = all.find(agent);
  return found == all.end() ? kNone : found->second;
}

}  // namespace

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

/// A box may miss the layouts of a whole restore. Only from kDrainLevel on does a shard check that
/// a report is about the same task.
base::Duration Relays::drain_time(const std::string& agent, const std::string& type) const {
  const Layout& layout = box_.latest;
  const auto spec = layout.spec.agents.find(agent);
  if (box_.stopping || layout.level < agent::kDrainLevel || spec == layout.spec.agents.end() ||
      spec->second.type != type || layout.is_restoring(agent))
    return {};
  return drain_time_of(spec->second.attributes);
}

void Relays::retire() {
  for (auto each = relays_.begin(); each != relays_.end();) {
    if (machine_of(each->first)) {
      ++each;
      continue;
    }
    const Running& old = each->second;
    const base::Duration limit =
        box_.now() < old.failback_until ? kUnlimitedDrainTime : drain_time(old.agent, old.type);
    drains_.push_back({old.agent, old.type, old.relay->retire(limit)});
    each = relays_.erase(each);
    has_new_claims_ = true;
  }
  const auto is_over = [this](const Draining& each) {
    return !each.drain->is_busy() || drain_time(each.agent, each.type) == base::Duration();
  };
  has_new_claims_ |= std::erase_if(drains_, is_over) > 0;
}

void Relays::review() {
  claims_.clear();
  for (const auto& [box, report] : box_.up)
    for (const auto& [agent, claims] : report.claims) {
      claims_[agent].running.insert(claims.running.begin(), claims.running.end());
      claims_[agent].ended.insert(claims.ended.begin(), claims.ended.end());
    }
}

Relays::Running& Relays::running_for(GroupId group, const Wiring& wiring) {
  if (const auto found = relays_.find(group); found != relays_.end()) return found->second;
  const std::string& agent = wiring.plan.agent;
  const auto log = [this, name = box_.latest.group_name(group)](base::Severity severity,
                                                                const std::string& text) {
    box_.perform(agent::Note{severity, name + ": " + text});
  };
  const Kind& kind = *box_.settings.find_kind(wiring.agent.type);
  auto relay =
      box_.settings.make_relay({calls_, agent, wiring.agent.type, [this] { return box_.now(); },
                                log, code_id(kind.version, kind.code_hash),
                                [this](std::string_view state) { box_.count_state(state); }});
  return relays_.emplace(group, Running{agent, wiring.agent.type, std::move(relay)}).first->second;
}

bool Relays::may_start_tasks(GroupId group, Running& running) {
  if (has_new_claims_) return false;
  const bool is_contested = std::ranges::any_of(box_.up, [&](const auto& peer) {
    if (peer.first == box_.self) return false;
    const ReplicaStatus* status = status_of(box_.up, peer.first, group);
    const SlotSet& claimed = claims_in(peer.second.claims, running.agent).slots;
    return (status && status->leads) || std::ranges::any_of(claimed, [&](agent::SlotRange theirs) {
             return std::ranges::any_of(
                 running.claimed, [theirs](agent::SlotRange own) { return overlap(own, theirs); });
           });
  });
  running.contested_until =
      is_contested
          ? std::min(running.contested_until, box_.now() + drain_time(running.agent, running.type))
          : base::kNever;
  return !is_contested || box_.now() >= running.contested_until;
}

bool Relays::work() {
  retire();
  if (!box_.settings.make_relay) return false;
  for (const auto& each : replicas_.all()) {
    const GroupId group = each.first;
    const Machine* machine = machine_of(group);
    if (!machine) continue;
    const SlotSet& served = machine->wiring().served_slots;
    Running& running = running_for(group, machine->wiring());
    const ReplicaStatus* own = status_of(box_.up, box_.self, group);
    if (own && own->successor) running.failback_until = box_.now() + kFailbackTimeMax;
    if (box_.draining ? !running.claimed.empty() : running.claimed != served) {
      running.claimed = box_.draining ? SlotSet() : served;
      has_new_claims_ = true;
    }
    running.relay->work({.committed = machine->table(),
                         .served = served,
                         .claims = claims_in(claims_, running.agent),
                         .elapsed = replicas_.term(group)->timekeeper().estimate().elapsed,
                         .drain_time = drain_time(running.agent, running.type),
                         .starts_tasks = may_start_tasks(group, running),
                         .is_draining = box_.draining,
                         .level = box_.latest.level,
                         .wall_clock = box_.clocks.own().wall});
  }
  for (const Draining& each : drains_) each.drain->work(claims_in(claims_, each.agent));
  return std::exchange(has_new_claims_, false);
}

base::Time Relays::deadline() const {
  base::Time next = base::kNever;
  for (const auto& [group, running] : relays_) next = std::min(next, running.relay->deadline());
  for (const Draining& each : drains_) next = std::min(next, each.drain->deadline());
  return next;
}

void Relays::complete(Report& own) const {
  own.claims.clear();
  for (const Draining& each : drains_) each.drain->add_to(own.claims[each.agent]);
  for (const auto& [group, running] : relays_) {
    TaskClaims& claims = own.claims[running.agent];
    for (const agent::SlotRange slots : running.claimed) claims.slots = with(claims.slots, slots);
    running.relay->attempts().add_to(claims);
    const Machine* machine = machine_of(group);
    if (!machine) continue;
    for (const OutboxId id : claims_in(claims_, running.agent).running)
      if (running.relay->has_ended(id, machine->table())) claims.ended.insert(id);
    if (own.replicas.contains(group))
      own.replicas.at(group).keyed =
          running.relay->status(machine->table(), machine->wiring().agent.attributes);
  }
}

bool Relays::is_busy(const std::string& agent) const {
  return std::ranges::any_of(relays_,
                             [&](const auto& each) {
                               return each.second.agent == agent &&
                                      each.second.relay->attempts().is_busy();
                             }) ||
         std::ranges::any_of(drains_, [&](const Draining& each) {
           return each.agent == agent && each.drain->is_busy();
         });
}

bool Relays::lacks_successor(const std::string& agent) const {
  return std::ranges::any_of(relays_, [&](const auto& each) {
    const ReplicaStatus* own = status_of(box_.up, box_.self, each.first);
    if (each.second.agent != agent || !own) return false;
    std::vector<BoxNumber> staying = boxes_of(own->voters);
    std::erase_if(staying, [this](BoxNumber box) {
      return box == box_.self || !box_.up.contains(box) || is_leaving(box_.up, box);
    });
    return 2 * staying.size() > own->voters.size() &&
           await_workers(box_.up, each.first, staying, own->code.logged);
  });
}

bool Relays::has_majority(const std::string& agent) const {
  return std::ranges::any_of(box_.latest.groups, [&](const auto& each) {
    const GroupPlan& plan = each.second;
    const auto up =
        std::ranges::count_if(plan.boxes, [this](BoxNumber box) { return box_.up.contains(box); });
    return plan.agent == agent && 2 * up > std::ssize(plan.boxes);
  });
}

bool Relays::needs_box(base::Duration waited) const {
  // When a whole service stops, the results of the last box need the votes of the others. Those
  // may get their signals a moment earlier, and the latest report may not count a task yet.
  const auto peer_needs_vote = [&](const std::string& agent) {
    return std::ranges::any_of(box_.up, [&](const auto& peer) {
      const TaskClaims& claims = claims_in(peer.second.claims, agent);
      return peer.first != box_.self && (!claims.slots.empty() || !claims.running.empty()) &&
             (peer.second.draining || waited < kTick);
    });
  };
  return std::ranges::any_of(box_.latest.spec.agents, [&](const auto& each) {
    const auto& [agent, spec] = each;
    return spec.logging == Logging::Keyed &&
           waited < with_drain_margin(drain_time(agent, spec.type)) && has_majority(agent) &&
           (is_busy(agent) || lacks_successor(agent) || peer_needs_vote(agent));
  });
}

}  // namespace ovid::cluster
