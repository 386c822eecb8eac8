#pragma once
// Writes the files of `ovid deploy` into a directory that may also have the user's own.

#include <filesystem>
#include <set>
#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

/// Writes and prints the files. Each directory with an install.sh gets a record of them, so that a
/// later call can delete those that are no longer deployed. Throws base::CannotStart, before it
/// writes anything if that would overwrite the service file `source`.
void write_deployed(const DeployedFiles& files, const std::filesystem::path& directory,
                    const std::string& source, std::set<std::string>& warnings);

}  // namespace ovid::app
