#pragma once

// Describes an application as a kind of agent, for service files.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "agents/entities/handler_runner.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::entities {

/// Returns the kind whose agents are hosts (host.hpp) of this application.
app::AgentKind kind_of(const std::string& type, std::shared_ptr<Application> application,
                       std::uint32_t version, std::uint32_t code_hash);

/// Takes the name, the type and the code of an agent.
using FindRunner = std::function<std::shared_ptr<HandlerRunner>(
    const std::string&, const std::string&, const std::shared_ptr<Application>&)>;
/// Returns the same kinds, except that the hosts of applications run their handlers in runners.
cluster::FindKind with_runners(cluster::FindKind find_kind, FindRunner find_runner);

/// Returns whether a paused application takes the request. Operators may retry and drop work then.
bool passes_pause(std::string_view request);

}  // namespace ovid::entities
