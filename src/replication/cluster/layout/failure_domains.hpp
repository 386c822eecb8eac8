#pragma once

// The boxes of a host fail together, and so do those of a zone. This file judges and chooses the
// boxes of a single group by these failure domains. placement.hpp weighs the groups against each
// other.

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replication/cluster/layout/report.hpp"

namespace ovid::cluster {

/// A change is planned before it is refused, so its old and new boxes may exceed kBoxesMax.
inline constexpr std::size_t kPlannedBoxesMax = 2 * std::size_t{kBoxesMax};
using BoxMask = std::bitset<kPlannedBoxesMax>;

enum class DomainKind : std::uint8_t { Host, Zone };
inline constexpr std::array kDomainKinds{DomainKind::Host, DomainKind::Zone};

/// This says when a replica may leave a box on which it could stay. Any may for a `leader_zone`.
enum class Eviction : std::uint8_t { Never, ToAvoidMajority, ToSpread };

/// A box without a host or a zone forms such a domain by itself.
class FailureDomains {
 public:
  using Boxes = std::vector<BoxNumber>;
  using Cost = std::int64_t;

  struct Demand {
    std::string agent;
    std::size_t replicas = 1;
    Boxes candidates{};       ///< The earlier ones win a tie.
    std::size_t present = 0;  ///< So many of the first candidates have a replica already.
    Eviction eviction = Eviction::Never;
  };

  explicit FailureDomains(const Spec& spec);

  /// Returns whether all boxes are in one domain of this kind.
  bool is_single(DomainKind kind) const;
  /// Returns whether any choice of boxes is as good as another.
  bool is_uniform() const;
  /// Returns how many of `boxes` are in the domain of `box`.
  std::size_t neighbors(DomainKind kind, const Boxes& boxes, BoxNumber box) const;
  /// Returns a box whose domain holds a majority of `boxes`.
  std::optional<BoxNumber> majority(DomainKind kind, const Boxes& boxes) const;
  /// Returns false if the agent's leaders belong in another zone.
  bool may_lead(const std::string& agent, BoxNumber box) const;
  /// Moves `wanted` to the front, or else another box, if it is one of `boxes` and may lead.
  void put_leader_first(const std::string& agent, BoxNumber wanted, Boxes& boxes) const;

  /// Returns the boxes that complete a group with `others` at least as well as `box` does.
  BoxMask substitutes(const Boxes& others, BoxNumber box) const;
  /// Returns the least crowded choice, in the order of the candidates.
  Boxes choose(const Demand& demand) const;
  /// Returns the next boxes of a group on its way to `goal`. A step either replaces one box or
  /// changes their number, which it does at once, since four replicas in three zones would not
  /// survive the loss of each.
  Boxes step_towards(const GroupPlan& goal, Boxes boxes, const Reports& reports) const;

 private:
  /// A domain is named by the number of one of its boxes.
  BoxNumber domain(DomainKind kind, BoxNumber box) const {
    return domains_[static_cast<std::size_t>(kind)].at(box);
  }
  /// Returns how badly `box` completes a group that also has `others`.
  Cost crowding(const Boxes& others, BoxNumber box) const;
  void add_cheapest(const Demand& demand, std::vector<bool>& is_chosen) const;

  Boxes boxes_;
  std::array<std::array<BoxNumber, kPlannedBoxesMax>, kDomainKinds.size()> domains_{};
  std::map<std::string, BoxNumber> leader_zones_;  // by agent
};

}  // namespace ovid::cluster
