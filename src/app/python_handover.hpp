#pragma once
// Lets the program `ovid` run Python agents without linking an interpreter. When a command reads a
// file that names one, the process replaces itself with the Python package of its own build or
// installation, which is the same program inside an interpreter, and starts the command again.

#include <optional>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// The stand-in for the "python:" kinds, or nullopt if this program has no package. `python` is the
/// interpreter that the package was built for, and `arguments` are those of the command. Under
/// OVID_TEST, which names the Python checks of a test, it hands over at once and does not return.
std::optional<AgentKind> python_handover(const std::string& python, const std::string& version,
                                         std::vector<std::string> arguments);

}  // namespace ovid::app
