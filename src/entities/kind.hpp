#pragma once

// Describes an application as a kind of agent, for service files.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "entities/application.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::entities {

/// Returns the kind whose agents are hosts (host.hpp) of this application.
app::AgentKind kind_of(const std::string& type, std::shared_ptr<Application> application,
                       std::uint32_t version, std::uint32_t code_hash);

/// Returns whether a paused application takes the request. Operators may retry and drop work then.
bool passes_pause(std::string_view request);

}  // namespace ovid::entities
