#pragma once

// Translates a service file and the kinds of a program for the supervisor of a box.

#include "ovid/app/agent_kinds.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::app {

/// The attribute that every agent of a service file gets when it is made: its name.
inline constexpr const char* kServiceAgentAttribute = "ovid.agent";

/// Makes one agent of each entry, to learn whether it needs a store.
cluster::Spec spec_of(const config::Configuration& service, const AgentKinds& kinds);

/// Whether simulated callers send requests to this agent.
bool has_callers(const config::Configuration& service, config::PhysicalId agent,
                 const AgentKind& kind);

cluster::Kind cluster_kind(const AgentKind& kind);
cluster::FindKind kind_finder(const AgentKinds& kinds);

}  // namespace ovid::app
