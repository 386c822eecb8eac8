#pragma once

// Completes a command line that lacks AGENT, or names the agents among which its user can choose.

#include <string>

#include "app/commands/operate/operator_commands.hpp"
#include "core/base/error.hpp"

namespace ovid::app {

/// Returns false if the file has no agent of this name, and also if it cannot be read.
bool file_has_agent(const OperatorOptions& options, const std::string& name);

/// Returns a usage error that asks for AGENT, and lists those of the file.
std::string agent_required(const OperatorOptions& options);

/// Sets `agent` to the file's only application, or returns a usage error. It asks a box only if
/// several agents have a type of a language binding. Throws base::CannotStart for an invalid file.
base::Error use_only_application(OperatorOptions& options);

}  // namespace ovid::app
