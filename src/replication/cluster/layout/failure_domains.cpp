#include "replication/cluster/layout/failure_domains.hpp"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <tuple>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

/// The faults of a choice of boxes, from the slightest to the gravest.
enum class Flaw : std::uint8_t {
  LateCandidate,
  MoveToSpread,
  SharedDomain,
  MoveToAvoidMajority,
  ZoneMajority,
  HostMajority,
  NeedlessMove,
  NoLeaderZone,
};

/// One flaw outweighs all the slighter ones that a group can have: the sum of its candidates'
/// positions is below 2^12, and no other flaw occurs 2^7 times.
constexpr FailureDomains::Cost cost_of_flaw(Flaw flaw) {
  static_assert(kReplicasMax * kPlannedBoxesMax < 4096 && kReplicasMax * kReplicasMax < 128);
  return flaw == Flaw::LateCandidate ? 1 : FailureDomains::Cost{32} << (7 * static_cast<int>(flaw));
}

/// Returns the cost of one more replica in a domain that has `held`. It grows with `held`.
FailureDomains::Cost cost_of_joining(DomainKind kind, std::size_t held, std::size_t replicas) {
  const Flaw majority = kind == DomainKind::Host ? Flaw::HostMajority : Flaw::ZoneMajority;
  return static_cast<FailureDomains::Cost>(held) * cost_of_flaw(Flaw::SharedDomain) +
         (2 * (held + 1) > replicas ? cost_of_flaw(majority) : 0);
}

FailureDomains::Cost cost_of_candidate(const FailureDomains::Demand& demand, std::size_t index) {
  const Flaw move = demand.eviction == Eviction::Never      ? Flaw::NeedlessMove
                    : demand.eviction == Eviction::ToSpread ? Flaw::MoveToSpread
                                                            : Flaw::MoveToAvoidMajority;
  return static_cast<FailureDomains::Cost>(index) * cost_of_flaw(Flaw::LateCandidate) +
         (index < demand.present ? 0 : cost_of_flaw(move));
}

FailureDomains::Boxes boxes_except(FailureDomains::Boxes boxes,
                                   const FailureDomains::Boxes& removed) {
  for (const BoxNumber box : removed) std::erase(boxes, box);
  return boxes;
}

}  // namespace

FailureDomains::FailureDomains(const Spec& spec) {
  for (const auto& [name, box] : spec.boxes) boxes_.push_back(box);
  const auto number = [&](DomainKind kind, const std::map<std::string, std::string>& labels) {
    auto& domains = domains_[static_cast<std::size_t>(kind)];
    std::iota(domains.begin(), domains.end(), BoxNumber{0});
    std::map<std::string, BoxNumber> numbers;
    for (const auto& [name, box] : spec.boxes)
      if (labels.contains(name))
        domains.at(box) = numbers.emplace(labels.at(name), box).first->second;
    return numbers;
  };
  number(DomainKind::Host, spec.hosts);
  const auto zones = number(DomainKind::Zone, spec.zones);
  for (const auto& [agent, zone] : spec.leader_zones)
    if (zones.contains(zone)) leader_zones_[agent] = zones.at(zone);
}

bool FailureDomains::is_single(DomainKind kind) const {
  return boxes_.empty() || neighbors(kind, boxes_, boxes_.front()) == boxes_.size();
}

bool FailureDomains::is_uniform() const {
  return leader_zones_.empty() && std::ranges::all_of(kDomainKinds, [&](DomainKind kind) {
           return is_single(kind) || std::ranges::all_of(boxes_, [&](BoxNumber box) {
                    return domain(kind, box) == box;
                  });
         });
}

std::size_t FailureDomains::neighbors(DomainKind kind, const Boxes& boxes, BoxNumber box) const {
  std::size_t count = 0;
  for (const BoxNumber other : boxes) count += domain(kind, other) == domain(kind, box) ? 1 : 0;
  return count;
}

std::optional<BoxNumber> FailureDomains::majority(DomainKind kind, const Boxes& boxes) const {
  for (const BoxNumber box : boxes)
    if (2 * neighbors(kind, boxes, box) > boxes.size()) return box;
  return std::nullopt;
}

bool FailureDomains::may_lead(const std::string& agent, BoxNumber box) const {
  const auto zone = leader_zones_.find(agent);
  return zone == leader_zones_.end() || zone->second == domain(DomainKind::Zone, box);
}

void FailureDomains::put_leader_first(const std::string& agent, BoxNumber wanted,
                                      Boxes& boxes) const {
  if (boxes.empty()) return;
  std::iter_swap(boxes.begin(), std::ranges::min_element(boxes, {}, [&](BoxNumber box) {
                   return std::pair(!may_lead(agent, box), box != wanted);
                 }));
}

FailureDomains::Cost FailureDomains::crowding(const Boxes& others, BoxNumber box) const {
  Cost cost = 0;
  for (const DomainKind kind : kDomainKinds)
    cost += cost_of_joining(kind, neighbors(kind, others, box), others.size() + 1);
  return cost;
}

/// This compares what crowding() would return, but prices each domain only once.
BoxMask FailureDomains::substitutes(const Boxes& others, BoxNumber box) const {
  std::array<Cost, kPlannedBoxesMax> costs{};
  for (const DomainKind kind : kDomainKinds) {
    std::array<Cost, kPlannedBoxesMax> by_domain{};
    for (const BoxNumber other : others)
      by_domain[domain(kind, other)] =
          cost_of_joining(kind, neighbors(kind, others, other), others.size() + 1);
    for (const BoxNumber each : boxes_) costs[each] += by_domain[domain(kind, each)];
  }
  BoxMask found;
  for (const BoxNumber each : boxes_)
    if (costs[each] <= costs[box]) found.set(each);
  for (const BoxNumber other : others) found.reset(other);
  return found;
}

/// Each box is an edge from its host to its zone, so the best choice is a flow of minimum cost.
/// This adds one unit along the shortest path, which Bellman-Ford finds. The path gives up a chosen
/// box only if the boxes of a host differ in their zones.
void FailureDomains::add_cheapest(const Demand& demand, std::vector<bool>& is_chosen) const {
  struct Vertex {
    std::size_t held = 0;
    std::optional<Cost> distance{};
    std::optional<std::size_t> via{};
  };
  std::vector<Vertex> hosts(kPlannedBoxesMax);
  std::vector<Vertex> zones(kPlannedBoxesMax);
  const Boxes& boxes = demand.candidates;
  const auto host = [&](std::size_t i) { return &hosts[domain(DomainKind::Host, boxes[i])]; };
  const auto zone = [&](std::size_t i) { return &zones[domain(DomainKind::Zone, boxes[i])]; };
  for (std::size_t i = 0; i < boxes.size(); ++i) {
    host(i)->held += is_chosen[i] ? 1 : 0;
    zone(i)->held += is_chosen[i] ? 1 : 0;
    host(i)->distance = cost_of_joining(DomainKind::Host, host(i)->held, demand.replicas);
  }
  for (bool has_improved = true; std::exchange(has_improved, false);)
    for (std::size_t i = 0; i < boxes.size(); ++i) {
      const Vertex& from = *(is_chosen[i] ? zone(i) : host(i));
      Vertex& to = *(is_chosen[i] ? host(i) : zone(i));
      if (!from.distance) continue;
      const Cost distance = *from.distance + (is_chosen[i] ? -1 : 1) * cost_of_candidate(demand, i);
      if (to.distance && *to.distance <= distance) continue;
      to = {to.held, distance, i};
      has_improved = true;
    }
  Vertex end;
  for (std::size_t i = 0; i < boxes.size(); ++i) {
    const Vertex& last = *zone(i);
    if (!last.distance) continue;
    const bool adds_leader =
        last.held == 0 && leader_zones_.contains(demand.agent) && may_lead(demand.agent, boxes[i]);
    const Cost distance = *last.distance +
                          cost_of_joining(DomainKind::Zone, last.held, demand.replicas) -
                          (adds_leader ? cost_of_flaw(Flaw::NoLeaderZone) : 0);
    if (!end.distance || distance < *end.distance) end = {0, distance, last.via};
  }
  for (auto i = end.via; i; i = (is_chosen[*i] ? host(*i) : zone(*i))->via) is_chosen[*i].flip();
}

FailureDomains::Boxes FailureDomains::choose(const Demand& demand) const {
  std::vector<bool> is_chosen(demand.candidates.size());
  for (std::size_t count = 0; count < demand.replicas; ++count) add_cheapest(demand, is_chosen);
  Boxes chosen;
  for (std::size_t i = 0; i < is_chosen.size(); ++i)
    if (is_chosen[i]) chosen.push_back(demand.candidates[i]);
  base::check(chosen.size() == std::min(demand.replicas, is_chosen.size()),
              "each path adds one replica");
  return chosen;
}

FailureDomains::Boxes FailureDomains::step_towards(const GroupPlan& goal, Boxes boxes,
                                                   const Reports& reports) const {
  const Boxes joining = boxes_except(goal.boxes, boxes);
  const Boxes leaving = boxes_except(boxes, goal.boxes);
  if (joining.empty()) return goal.boxes;
  if (boxes.size() < goal.boxes.size()) {
    Demand demand{goal.agent, goal.boxes.size(), boxes, boxes.size()};
    std::ranges::copy(joining, std::back_inserter(demand.candidates));
    boxes = choose(demand);
  } else {
    // A domain should gain a replica only while it has fewer than in the goal. Among such swaps,
    // those come first that leave the most voters up.
    std::vector<std::tuple<int, int, Cost, BoxNumber, BoxNumber>> swaps;
    for (const BoxNumber from : leaving)
      for (const BoxNumber to : joining) {
        const Boxes others = boxes_except(boxes, {from});
        const auto overfills = [&](DomainKind kind) {
          return domain(kind, from) != domain(kind, to) &&
                 neighbors(kind, others, to) >= neighbors(kind, goal.boxes, to);
        };
        swaps.emplace_back(static_cast<int>(std::ranges::count_if(kDomainKinds, overfills)),
                           (reports.contains(from) ? 1 : 0) - (reports.contains(to) ? 1 : 0),
                           crowding(others, to) - crowding(others, from), from, to);
      }
    const auto [overfilled, lost_voters, cost, from, to] = std::ranges::min(swaps);
    std::ranges::replace(boxes, from, to);
  }
  put_leader_first(goal.agent, goal.boxes.front(), boxes);
  return std::ranges::is_permutation(boxes, goal.boxes) ? goal.boxes : boxes;
}

}  // namespace ovid::cluster
