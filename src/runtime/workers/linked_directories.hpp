#pragma once
// Finds the other directories of a project's workspace, whose sources its build may read.

#include <filesystem>
#include <set>

namespace ovid::workers {

/// Returns the real paths of the directories that this entry of a directory leads to: the linked
/// packages of a `node_modules`, or the local modules of a `go.mod` or a `go.work`.
std::set<std::filesystem::path> directories_linked_by(const std::filesystem::path& entry);

/// Returns the same for the entries that apply to a directory from above it.
std::set<std::filesystem::path> directories_linked_above(const std::filesystem::path& directory);

}  // namespace ovid::workers
