#pragma once

// What one group needs to know of the layout that its log has reached.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "cluster/layout/settings.hpp"

namespace ovid::cluster {

/// Immutable, and shared between copies of a machine.
struct Wiring {
  /// Borrows `find`.
  Wiring(Layout applied, GroupId id, const FindKind& find);
  Wiring(const Wiring&) = delete;

  /// Whether these slots have left the group, or begun to, since layout `routed` sent something
  /// here.
  bool has_lost(agent::SlotRange slots, Version routed) const;

  const Layout layout;
  const GroupId group;
  const GroupPlan& plan;
  const AgentSpec agent;  ///< without a type for the controller
  const FindKind& find_kind;
  const SlotSet served_slots;  ///< those of the plan that are not being moved away
  std::map<GroupId, std::string>
      peers;  ///< groups with a route from or to this one, and their agents
  std::set<std::uint16_t> reserved_ports;  ///< used by routes, so that no call may borrow them
};

/// The part of a layout that concerns a group, and so belongs in its log. The controller has all.
Layout layout_for(const Layout& layout, GroupId group);
/// Whether two such parts differ in more than their versions.
bool differ(const Layout& one, Layout other);

/// All slots if the kind is null, does not say, or fails to.
agent::Scope scope_of(const Kind* kind, std::string_view message);

}  // namespace ovid::cluster
