#pragma once
// Boxes of a configuration whose agents `ovid` does not know.

#include <string>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::bench {

/// The name of the box at this port of this machine.
std::string box_at(int port);

/// Serves one box of a configuration in this process, as `ovid run` does, until the process ends.
/// `data`: the folder for what is durable.
void run_box(const std::string& file, const std::string& box, const std::string& data,
             const app::AgentKinds& kinds);

}  // namespace ovid::bench
