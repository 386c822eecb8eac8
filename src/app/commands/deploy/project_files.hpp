#pragma once
// Decides which files of a service's directory belong to a release, and names the others.

#include <set>
#include <string>

#include "app/commands/deploy/deploy_command.hpp"
#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// Adds the agents' code and the files of `[deploy] include` to a deployment that has its secrets.
/// Adds warnings about all that is left out. Throws base::CannotStart.
void add_project_files(Deployment& deployment, const DeployOptions& options,
                       std::set<std::string>& warnings);

/// Returns whether a host has a file of Ovid's with this name beside the service file.
bool is_reserved_name(const std::string& name);

/// Returns these names as a list for a message, which shows only the first of very many.
std::string brief_list(const std::set<std::string>& names);

}  // namespace ovid::app
