#pragma once

// The agent types "exec:PATH", with Maelstrom's workloads and checkers for `ovid sim`.

#include <functional>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::maelstrom {

inline constexpr const char* kExecPrefix = "exec:";

bool has_programs(const config::Configuration& service);

/// The kind whose loader provides them. `extend` may add to each, and may be empty.
app::AgentKind exec_kinds(std::function<void(app::AgentKind&)> extend = nullptr);

}  // namespace ovid::maelstrom
