#pragma once

// The workload of an application that defines none, for simulations and searches. Its calls are
// drawn from the JSON Schemas of the public methods. Entities have two keys, numbers are small, and
// strings are those keys, so that an argument often names another entity.

#include <array>
#include <memory>
#include <optional>
#include <string_view>

#include "core/base/finding.hpp"
#include "entities/call.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::entities {

inline constexpr std::array<std::string_view, 2> kWorkloadKeys{"a", "b"};

/// Draws a call of a public method that is not a query; nullopt if there is none. The bounds that
/// `random` gets are small, so a search can enumerate all calls.
std::optional<Call> draw_call(const Schema& schema, const app::RandomBelow& random);

/// Returns an endless sequence of such calls. Its final lines are every query, with each key.
/// kind_of() makes it the default of AgentKind::calls.
app::TerminalWorkload default_workload(const std::shared_ptr<Application>& application,
                                       const app::RandomBelow& random);

/// The simulator and the search both warn if no call of a workload has taken effect.
base::Finding refused_calls_warning();

}  // namespace ovid::entities
