#pragma once

// The releases of a deployed service. `install.sh` puts the code of each in a directory of its own,
// so that a running box keeps its files when the next release is installed.

#include <filesystem>

namespace ovid::app {

/// This directory, beside the service file, contains the releases.
inline constexpr const char* kReleasesDirectory = "ovid-releases";
/// This symbolic link, among the releases, names the one that a starting box runs.
inline constexpr const char* kCurrentRelease = "current";

/// Returns the absolute directory from which a process that starts now loads the code of this
/// service file: that of the current release if there is one, and otherwise that of the file.
std::filesystem::path code_directory(const std::filesystem::path& service_file);

}  // namespace ovid::app
