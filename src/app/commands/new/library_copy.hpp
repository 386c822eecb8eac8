#pragma once

// A project's copy of the Go or JavaScript library. A manifest beside it has the path and the hash
// of each file as Ovid wrote it, by which an update tells the library from the user's own files,
// and notices edits.

#include <filesystem>
#include <map>
#include <string>
#include <string_view>

namespace ovid::app {

inline constexpr const char* kLibraryManifest = ".ovid-library";

/// The text of each file, by its path in a project.
using LibraryFiles = std::map<std::string, std::string_view>;

/// Returns the manifest for a copy of these files.
std::string library_manifest(const LibraryFiles& files);

/// Replaces the copy in this directory with the program's own, and prints what has changed. Throws
/// base::CannotStart, before any change unless a write fails.
void update_library(const std::filesystem::path& project);

}  // namespace ovid::app
