#pragma once

// What one group needs to know of the layout that its log has reached.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

/// Immutable, and shared between copies of a machine.
struct Wiring {
  /// Borrows `find`.
  Wiring(Layout applied, GroupId id, const FindKind& find);
  Wiring(const Wiring&) = delete;

  /// Whether these slots have left the group, or begun to, since layout `routed` sent something
  /// here.
  bool has_lost(agent::SlotRange slots, Version routed) const;
  /// Whether a call that layout `routed` sent here must be routed again.
  bool redirects(agent::SlotRange slots, Version routed) const;
  bool accepts_datagram(agent::SlotRange slots) const;
  /// Whether the group takes the pieces of this move, if `imported` is the last that it completed.
  bool awaits_import(Version move, Version imported) const;
  /// The slots that the group owns, and those that it has imported and is about to own.
  SlotSet held_slots(Version imported) const;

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

/// Only added routes leave a running agent's view of the world valid.
bool needs_restart(const AgentSpec& before, const AgentSpec& after);

/// All slots if the kind is null, does not say, or fails to.
agent::Scope scope_of(const Kind* kind, std::string_view message);

}  // namespace ovid::cluster
