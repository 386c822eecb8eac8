#pragma once
// Follows the rules by which npm, Node.js and Go locate a project's dependencies on disk.

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace ovid::app {

/// Returns the archive or directory that a specifier of npm names, or nullopt for a version, a URL
/// or a Git repository. A relative path starts at the directory of the package.json.
std::optional<std::filesystem::path> npm_local_path(std::string specifier);

bool is_in_node_modules(const std::filesystem::path& path);

/// Searches a directory and then its ancestors. Returns an empty path if none has the name.
std::filesystem::path find_upwards(std::filesystem::path from, const std::string& name,
                                   const auto& is_present) {
  for (;; from = from.parent_path()) {
    if (std::filesystem::path path = from / name; is_present(path)) return path;
    if (!from.has_relative_path()) return {};
  }
}
std::filesystem::path find_upwards(const std::filesystem::path& from, const std::string& name);

/// Splits a line of a go.mod or a go.work, and drops its comment.
std::vector<std::string> go_mod_words(const std::string& line);

}  // namespace ovid::app
