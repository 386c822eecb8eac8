#pragma once

// The directory of a service's box, ROOT/<service>/<box>. Besides the store it contains
// applied.toml, a copy of the service file in force, through which `ovid grid` and `ovid run` find
// boxes that were added later.

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

/// The agent at place 1 in every box of a service.
inline constexpr const char* kSupervisorName = "supervisor";
/// Such a store holds the streams of the supervisor instead of named agents.
bool is_service_store(const store::Identity& identity);

/// The subdirectories of a data directory that contain a store, or cannot be read: those of nodes
/// by id, then those of boxes by name, including SERVICE/BOX.
std::vector<std::string> stores_in(const std::string& data);

std::filesystem::path box_directory_of(const NodeOptions& options);

/// Also if the store in it is damaged.
bool is_box_directory(const std::string& path);

/// Throws disk::DamagedStore if applied.toml is there without a log. That reveals a deleted log
/// even if there is no mark.
void require_log(const std::string& path);

/// Best effort, and without a sync: the store has the authoritative copy.
void publish_applied_file(const NodeOptions& options, std::uint64_t version,
                          const std::string& text);

/// The path of the applied.toml with the highest version in ROOT/<service>; empty if there is none.
std::string newest_applied_file(const std::string& service_directory);

/// Renames the directory of a box that was removed from its grid, so that its name can be admitted
/// again as a new box. Returns the new path, or throws std::system_error.
std::string retire_box_directory(const NodeOptions& options);
/// Returns one such path if it still exists, and otherwise an empty string.
std::string retired_box_directory(const NodeOptions& options);

/// Returns the bytes that its file system has available, or the maximum if that is unknown.
std::uint64_t free_space_of_box(const NodeOptions& options);

}  // namespace ovid::app
