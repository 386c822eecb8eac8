#pragma once

// Enables snapshots for the groups of a JSON configuration whose services are all the built-in
// store. Any other service would not understand the messages of a transfer.

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// Of a replica and its store: the store's route to that replica.
inline constexpr const char* kSnapshotRouteAttribute = "ovid.snapshot_route";

/// The agent's attributes, with kSnapshotRouteAttribute if it belongs to such a group.
config::Attributes with_snapshot_route(const AgentKinds& kinds, const config::Configuration& grid,
                                       config::PhysicalId agent);

}  // namespace ovid::app
