#include "replication/cluster/layout/placement.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "ovid/agent/peers.hpp"
#include "replication/cluster/layout/failure_domains.hpp"

namespace ovid::cluster {
namespace {

using BoxList = FailureDomains::Boxes;
using BoxLoads = std::array<int, kPlannedBoxesMax>;

BoxList allowed_boxes(const Spec& spec, const AgentSpec& agent) {
  BoxList boxes;
  for (const std::string& name : agent.boxes) boxes.push_back(spec.boxes.at(name));
  return boxes;
}

BoxMask mask_of(const BoxList& boxes) {
  BoxMask mask;
  for (const BoxNumber box : boxes) mask.set(box);
  return mask;
}

/// This describes a group while it is being placed.
struct Tenant {
  GroupPlan& plan;
  std::size_t replicas = 1;
  BoxList allowed{};
  BoxList present{};                  ///< The boxes that have a replica, and may keep it.
  std::optional<BoxNumber> leader{};  ///< The preferred leader, if it has no reason to move.
  Eviction eviction = Eviction::Never;
  std::vector<Tenant*> siblings{};  ///< The other instances of its set.
  BoxMask may_host{};
  BoxMask may_lead{};

  bool is_on(BoxNumber box) const { return std::ranges::count(plan.boxes, box) > 0; }
  bool was_on(BoxNumber box) const { return std::ranges::count(present, box) > 0; }
  /// The controller is too small to count as load.
  int weight() const { return plan.agent == kController ? 0 : 1; }

  /// Returns how many replicas of its siblings share the box, its host and its zone.
  std::array<std::size_t, 3> siblings_near(const FailureDomains& domains, BoxNumber box) const {
    std::array<std::size_t, 3> counts{};
    for (const Tenant* each : siblings) {
      counts[0] += each->is_on(box) ? 1 : 0;
      counts[1] += domains.neighbors(DomainKind::Host, each->plan.boxes, box);
      counts[2] += domains.neighbors(DomainKind::Zone, each->plan.boxes, box);
    }
    return counts;
  }
};

std::vector<Tenant> tenants_of(const FailureDomains& domains, const Layout& layout,
                               Change& change) {
  const auto agents = with_controller(change.target);
  std::vector<Tenant> tenants;
  for (auto& [id, plan] : change.goals) {
    const AgentSpec& agent = agents.at(plan.agent);
    Tenant tenant{plan, agent.replicas, allowed_boxes(change.target, agent), plan.boxes};
    tenant.may_host = mask_of(tenant.allowed);
    for (const BoxNumber box : tenant.allowed)
      tenant.may_lead[box] = domains.may_lead(plan.agent, box);
    const BoxList before = layout.groups.contains(id) ? layout.groups.at(id).boxes : BoxList();
    if (before.size() >= tenant.replicas && !before.empty()) tenant.leader = before.front();
    // A minority of the present replicas can be a majority of fewer.
    if (before.size() > tenant.replicas) tenant.eviction = Eviction::ToAvoidMajority;
    if (change.rebalances) tenant.eviction = Eviction::ToSpread;
    plan.boxes.resize(std::min(plan.boxes.size(), tenant.replicas));
    tenants.push_back(std::move(tenant));
  }
  std::map<std::string, std::vector<Tenant*>> sets;
  for (Tenant& each : tenants) sets[set_of(agents.at(each.plan.agent))].push_back(&each);
  sets.erase("");
  for (const auto& [name, instances] : sets)
    for (Tenant* each : instances)
      std::ranges::remove_copy(instances, std::back_inserter(each->siblings), each);
  return tenants;
}

/// Completes each group from the least loaded boxes that spread it best, and picks its leader.
void fill_groups(const FailureDomains& domains, std::vector<Tenant>& tenants) {
  BoxLoads replicas{};
  BoxLoads leaders{};
  for (const Tenant& each : tenants)
    for (const BoxNumber box : each.plan.boxes) replicas.at(box) += each.weight();
  for (Tenant& each : tenants) {
    BoxList& boxes = each.plan.boxes;
    std::multimap<std::tuple<std::array<std::size_t, 3>, int, int>, BoxNumber> ranked;
    for (const BoxNumber box : each.allowed)
      if (!each.was_on(box))
        ranked.emplace(
            std::tuple(each.siblings_near(domains, box), replicas.at(box), leaders.at(box)), box);
    BoxList candidates = each.present;
    for (const auto& [rank, box] : ranked) candidates.push_back(box);
    for (const BoxNumber box : boxes) replicas[box] -= each.weight();
    boxes = domains.choose(
        {each.plan.agent, each.replicas, candidates, each.present.size(), each.eviction});
    for (const BoxNumber box : boxes) replicas[box] += each.weight();
    std::iter_swap(boxes.begin(), std::ranges::min_element(boxes, {}, [&](BoxNumber box) {
                     return std::tuple(!each.may_lead[box], box != each.leader, leaders[box]);
                   }));
    leaders[boxes.front()] += each.weight();
  }
}

/// Passes replicas, or preferred leaders, from boxes with more to boxes with at least two fewer. If
/// no group can go there directly, each box on a path hands one to the next.
class Balancer {
 public:
  enum class Role : std::uint8_t { Replica, Leader };

  /// Without `adds_moves`, it only redirects what has to move anyway.
  Balancer(const FailureDomains& domains, std::vector<Tenant>& tenants, Role role, bool adds_moves)
      : domains_(domains), tenants_(tenants), role_(role), adds_moves_(adds_moves) {
    for (const Tenant& each : tenants) agent_loads_of_.push_back(&agent_loads_[each.plan.agent]);
    for (const Tenant& each : tenants)
      if (each.weight() > 0) enter(each);
  }

  /// It ends because each path lowers the sum of the squared loads.
  void run() {
    for (bool has_moved = true; std::exchange(has_moved, false);) {
      BoxList sources;
      for (std::size_t box = 0; box < held_.size(); ++box)
        if (!held_[box].empty()) sources.push_back(static_cast<BoxNumber>(box));
      while (!sources.empty()) {
        const auto fullest =
            std::ranges::max_element(sources, {}, [&](BoxNumber box) { return load(box); });
        if (shift_along(path_from(*fullest)))
          has_moved = true;
        else
          sources.erase(fullest);
      }
    }
  }

 private:
  std::size_t load(BoxNumber box) const { return held_[box].size(); }
  std::size_t index_of(const Tenant& tenant) const {
    return static_cast<std::size_t>(&tenant - tenants_.data());
  }

  /// Returns the boxes on which the group can have the role without a move.
  BoxMask homes(const Tenant& tenant) const {
    if (role_ == Role::Replica) return mask_of(tenant.present);
    return tenant.leader ? BoxMask().set(*tenant.leader) : BoxMask();
  }

  BoxMask destinations(const Tenant& tenant, BoxNumber from) const {
    BoxList others = tenant.plan.boxes;
    std::erase(others, from);
    BoxMask found = role_ == Role::Leader ? mask_of(others)
                                          : domains_.substitutes(others, from) & tenant.may_host;
    if (role_ == Role::Leader || (mask_of(others) & tenant.may_lead).none())
      found &= tenant.may_lead;
    // A group without a log would lose its state in a move.
    if ((!adds_moves_ || !tenant.plan.is_durable()) && homes(tenant)[from]) found &= homes(tenant);
    if (role_ == Role::Leader || tenant.siblings.empty()) return found;
    const auto siblings = tenant.siblings_near(domains_, from);
    for (const BoxNumber to : tenant.allowed)
      if (found[to] && tenant.siblings_near(domains_, to) > siblings) found.reset(to);
    return found;
  }

  /// Records where the group has its role, and where that could go.
  void enter(const Tenant& tenant) {
    const std::size_t index = index_of(tenant);
    for (const BoxNumber box : tenant.plan.boxes) {
      if (held_[box].insert_or_assign(index, destinations(tenant, box)).second)
        ++(*agent_loads_of_[index])[box];
      if (role_ == Role::Leader) break;
    }
  }

  void shift(std::size_t index, BoxNumber from, BoxNumber to) {
    const Tenant& tenant = tenants_[index];
    held_[from].erase(index);
    --(*agent_loads_of_[index])[from];
    if (role_ == Role::Replica) std::ranges::replace(tenant.plan.boxes, from, to);
    domains_.put_leader_first(tenant.plan.agent,
                              role_ == Role::Leader ? to : tenant.leader.value_or(to),
                              tenant.plan.boxes);
    enter(tenant);
    for (const Tenant* sibling : tenant.siblings) enter(*sibling);
  }

  /// Returns a shortest path to a box with at least two fewer, or an empty one.
  BoxList path_from(BoxNumber source) const {
    std::array<BoxNumber, kPlannedBoxesMax> previous{};
    BoxMask seen;
    seen[source] = true;
    for (BoxList layer{source}; !layer.empty();) {
      BoxList path{std::ranges::min(layer, {}, [&](BoxNumber box) { return load(box); })};
      if (load(path.front()) + 2 <= load(source)) {
        while (path.front() != source) path.insert(path.begin(), previous[path.front()]);
        return path;
      }
      for (const BoxNumber from : std::exchange(layer, {})) {
        BoxMask reached;
        for (const auto& [index, mask] : held_[from]) reached |= mask;
        for (std::size_t to = 0; to < reached.size(); ++to) {
          if (!reached[to] || seen[to]) continue;
          seen[to] = true;
          previous[to] = from;
          layer.push_back(static_cast<BoxNumber>(to));
        }
      }
    }
    return {};
  }

  /// It prefers a group that moves anyway, then the agent that is least even between the two boxes,
  /// then the group with the fewest moves, and then a follower.
  std::optional<std::size_t> best_to_shift(BoxNumber from, BoxNumber to) const {
    std::vector<std::tuple<int, int, std::size_t, bool, std::size_t>> ranks;
    for (const auto& [index, mask] : held_[from]) {
      if (!mask[to]) continue;
      const Tenant& tenant = tenants_[index];
      const BoxLoads& loads = *agent_loads_of_[index];
      const BoxMask home = homes(tenant);
      ranks.emplace_back((home[from] ? 1 : 0) - (home[to] ? 1 : 0), loads[to] - loads[from],
                         (mask_of(tenant.plan.boxes) & ~home).count(), tenant.leader == from,
                         index);
    }
    if (ranks.empty()) return std::nullopt;
    return std::get<4>(std::ranges::min(ranks));
  }

  /// Changes nothing and returns false if one shift on the path rules out a later one.
  bool shift_along(const BoxList& path) {
    std::vector<std::size_t> shifted;
    for (std::size_t i = 0; i + 1 < path.size(); ++i) {
      const auto index = best_to_shift(path[i], path[i + 1]);
      if (!index) {
        for (std::size_t back = i; back > 0; --back)
          shift(shifted[back - 1], path[back], path[back - 1]);
        return false;
      }
      shift(shifted.emplace_back(*index), path[i], path[i + 1]);
    }
    return !shifted.empty();
  }

  const FailureDomains& domains_;
  std::vector<Tenant>& tenants_;
  Role role_;
  bool adds_moves_;
  /// For each box, this has the indexes of the tenants with the role there, and their destinations.
  std::array<std::map<std::size_t, BoxMask>, kPlannedBoxesMax> held_{};
  std::map<std::string, BoxLoads> agent_loads_;
  std::vector<BoxLoads*> agent_loads_of_;  // by the index of a tenant
};

std::string majority_warning(const Layout& layout, DomainKind kind, std::vector<std::string> groups,
                             bool is_avoidable) {
  constexpr std::size_t kNamedMax = 3;
  const std::size_t count = groups.size();
  groups.resize(std::min(count, kNamedMax));
  const char* domain = kind == DomainKind::Host ? "host" : "zone";
  return fmt::format(
      "one {0} holds a majority of the replicas of {1}{2}, so the loss of that {0} stops the "
      "group; {3}",
      domain, fmt::join(groups, ", "),
      count > kNamedMax ? fmt::format(" and {} more", count - kNamedMax) : "",
      is_avoidable
          ? "run " + rebalance_command(layout)
          : fmt::format("provide more boxes outside that {0}, across at least three {0}s", domain));
}

/// Names the first host whose boxes are not all in the same zone, which is usually a mistake.
std::optional<std::string> split_host_warning(const Spec& spec) {
  const auto zone_of = [&](const std::string& box) {
    return spec.zones.contains(box) ? "zone " + spec.zones.at(box) : std::string("no zone");
  };
  std::map<std::string, std::string> first_boxes;
  for (const auto& [box, host] : spec.hosts) {
    if (!spec.boxes.contains(box)) continue;
    const std::string& first = first_boxes.try_emplace(host, box).first->second;
    if (zone_of(first) != zone_of(box))
      return fmt::format("host {} has box {} in {} and box {} in {}; give them the same zone", host,
                         first, zone_of(first), box, zone_of(box));
  }
  return std::nullopt;
}

/// Drops case, separators and leading zeros. Numbers stay apart, so that r1-11 is not r11-1.
std::string canonical_zone(const std::string& zone) {
  std::string canonical;
  bool is_in_number = false;
  for (const char each : zone) {
    const auto c = static_cast<unsigned char>(each);
    const bool is_digit = std::isdigit(c) != 0;
    if (is_digit && !is_in_number) canonical += '#';
    is_in_number = is_digit;
    if (std::isalnum(c) != 0 && (c != '0' || canonical.back() != '#'))
      canonical += static_cast<char>(std::tolower(c));
  }
  return canonical;
}

std::vector<std::string> zone_spelling_warnings(const Spec& spec) {
  std::map<std::string, std::set<std::string>> spellings;
  for (const auto& [box, zone] : spec.zones)
    if (spec.boxes.contains(box)) spellings[canonical_zone(zone)].insert(zone);
  std::set<std::string> preferred;
  for (const auto& [name, zone] : spec.leader_zones) preferred.insert(canonical_zone(zone));
  std::vector<std::string> warnings;
  for (const auto& [canonical, zones] : spellings)
    if (zones.size() > 1)
      warnings.push_back(fmt::format(
          "zones {} differ only in their spelling, but count as separate zones{}; spell them alike "
          "if they are one zone",
          fmt::join(zones, " and "),
          preferred.contains(canonical) ? ", and a leader_zone matches only one of them" : ""));
  return warnings;
}

}  // namespace

std::map<std::string, AgentSpec> with_controller(const Spec& spec) {
  auto agents = spec.agents;
  AgentSpec& controller = agents[kController];
  for (const auto& [name, number] : spec.boxes) controller.boxes.push_back(name);
  controller.replicas = spec.boxes.size() >= 3 ? 3 : 1;
  return agents;
}

std::string set_of(const AgentSpec& spec) {
  return spec.attributes.has(agent::kSetAttribute) ? spec.attributes.text(agent::kSetAttribute)
                                                   : "";
}

void place_replicas(const Layout& layout, Change& change) {
  const FailureDomains domains(change.target);
  std::vector<Tenant> tenants = tenants_of(domains, layout, change);
  fill_groups(domains, tenants);
  // The plan of a file whose domains play no part is the same in every release.
  if (domains.is_uniform() && !change.rebalances) return;
  for (const auto role : {Balancer::Role::Replica, Balancer::Role::Leader}) {
    Balancer(domains, tenants, role, false).run();
    if (change.rebalances) Balancer(domains, tenants, role, true).run();
  }
}

std::vector<std::string> placement_warnings(const Layout& layout, const Reports& reports) {
  const Spec& spec = layout.spec;
  const FailureDomains domains(spec);
  std::vector<std::string> warnings = zone_spelling_warnings(spec);
  if (domains.is_single(DomainKind::Host)) return warnings;
  const auto agents = with_controller(spec);
  std::map<std::pair<DomainKind, bool>, std::vector<std::string>> groups;
  for (const auto& [id, plan] : layout.groups) {
    const ReplicaStatus* status = most_advanced(reports, id);
    const BoxList voters = status ? boxes_of(status->voters) : plan.boxes;
    if (voters.size() < 2 || plan.restored) continue;
    for (const DomainKind kind : kDomainKinds) {
      const auto box = domains.majority(kind, voters);
      if (!box) continue;
      const BoxList best =
          domains.choose({plan.agent, voters.size(), allowed_boxes(spec, agents.at(plan.agent))});
      const auto& labels = kind == DomainKind::Host ? spec.hosts : spec.zones;
      groups[{kind, !domains.majority(kind, best)}].push_back(
          fmt::format("{} {} {}", layout.group_name(id), kind == DomainKind::Host ? "on" : "in",
                      labels.at(layout.box_name(*box))));
    }
  }
  if (auto split = split_host_warning(spec)) warnings.push_back(*std::move(split));
  for (const auto& [key, names] : groups)
    warnings.push_back(majority_warning(layout, key.first, names, key.second));
  return warnings;
}

std::string rebalance_command(const Layout& layout) {
  return fmt::format("{}`ovid apply --rebalance`",
                     layout.level < agent::kPlacementLevel ? "`ovid upgrade` and then " : "");
}

}  // namespace ovid::cluster
