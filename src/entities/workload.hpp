#pragma once

// The workload of an application that defines none, for simulations and searches. Its calls are
// drawn from the JSON Schemas of the public methods. Entities have few keys, and strings are those
// keys, so that an argument often names another entity.

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/finding.hpp"
#include "entities/call.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::entities {

/// Only the varied workload uses the last key.
inline constexpr std::array<std::string_view, 3> kWorkloadKeys{"a", "b", "c"};

/// Draws a call of a public method that is not a query; nullopt if there is none. It has one of two
/// keys and the numbers 0 to 2, so a search can enumerate all calls.
std::optional<Call> draw_call(const Schema& schema, const app::RandomBelow& random);

/// Returns an endless sequence of such calls. Its final lines are every query, with each key.
/// kind_of() makes it the default of AgentKind::calls.
app::TerminalWorkload default_workload(const std::shared_ptr<Application>& application,
                                       const app::RandomBelow& random);

/// Returns the calls of one random walk. They also have a third key, -1, and the constants of the
/// code with their neighbours.
app::TerminalWorkload varied_workload(const std::shared_ptr<Application>& application,
                                      const app::RandomBelow& random);
/// Says which keys and numbers that workload draws, for a summary.
std::string varied_values_text(const Schema& schema);
/// Returns every query with each key that either workload draws, and one set of arguments.
std::vector<Call> default_queries(const Schema& schema);

/// This is the type of TerminalWorkload::next in the default workload of an application's kind. The
/// simulator may end such a workload after any call.
struct DefaultCalls {
  decltype(app::TerminalWorkload::next) next;
  std::optional<std::string> operator()() const { return next(); }
};

/// The simulator and the search both warn if no call of a workload has taken effect.
base::Finding refused_calls_warning();

}  // namespace ovid::entities
