#pragma once
// Makes a release an npm project that stands alone, so that `npm ci` works in `[deploy] setup`.

#include <filesystem>
#include <map>
#include <set>
#include <string>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

inline constexpr const char* kJavaScriptLibrary = "ovid-agents";
inline constexpr const char* kNpmLockFile = "package-lock.json";

struct NpmProject {
  std::filesystem::path root;  ///< The real path of the service's directory.
  /// This has the real directory of each package that the release has in node_modules, by name.
  std::map<std::string, std::filesystem::path> copied{};
  std::set<std::string> imported{};  ///< The code also imports these packages.
};

/// Returns the lock file of a directory, which may be that of a workspace above it, or nothing.
std::filesystem::path npm_lock_file_of(const std::filesystem::path& directory);

/// Returns whether the package.json of the first directory lists the second in `workspaces`.
bool is_npm_workspace_of(const std::filesystem::path& root, const std::filesystem::path& member);

/// Adds the archives that the release depends on. npm empties node_modules, so if it could not
/// install the copied packages again, the release becomes a workspace that has them as members,
/// with a lock file for the project's versions. Throws base::CannotStart.
void prepare_for_npm(Deployment& deployment, const NpmProject& project);

}  // namespace ovid::app
