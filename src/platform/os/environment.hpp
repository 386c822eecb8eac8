#pragma once

// The environment variables that a service file gives to its agents' code, and the secrets among
// those that a process has inherited. Both are recorded in the environment itself, so that they
// survive an exec and reach every child.

#include <map>
#include <string>
#include <vector>

namespace ovid::app {

/// Sets each variable that the process has not inherited, and gives each absent secret a
/// placeholder. First it removes what an earlier call has set, also in a parent process. Call it
/// before other threads start.
void set_service_environment(const std::map<std::string, std::string>& variables,
                             const std::vector<std::string>& secrets);

/// Returns whether set_service_environment() has set this variable.
bool is_set_by_service(const std::string& name);

/// Returns the values of the service's secrets by name, without the placeholders.
std::map<std::string, std::string> inherited_secrets();

}  // namespace ovid::app
