#pragma once

// The agent types "exec:PATH", with Maelstrom's workloads and checkers for `ovid sim`.

#include <functional>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::maelstrom {

inline constexpr const char* kExecPrefix = "exec:";

bool has_programs(const config::Configuration& service);

/// Returns the kind whose loader provides all "exec:" types. If given, `extend` may modify each
/// kind that is loaded.
app::AgentKind exec_kinds(std::function<void(app::AgentKind&)> extend = nullptr);

}  // namespace ovid::maelstrom
