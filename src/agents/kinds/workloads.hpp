#pragma once

// How the simulator exercises the built-in kinds: their AgentKind::workload and randomize.

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// Reads and writes of unique values on a few keys, then a read of every key.
TerminalWorkload terminal_workload(const WorkloadContext& context);
/// Text requests to a store, each of which gets a reply.
TerminalWorkload store_calls(const WorkloadContext& context);
TerminalWorkload mutex_workload(const WorkloadContext& context);

/// If the terminal drives the built-in store, some seeds use values up to the size limit, and
/// clone a sole client so that requests overlap.
void randomize_terminal(config::Configuration& grid, config::PhysicalId terminal,
                        const RandomBelow& random);

}  // namespace ovid::app
