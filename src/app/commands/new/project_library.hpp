#pragma once

// Writes the Go or JavaScript library of this program into a project, wherever the project expects
// it. These functions throw base::CannotStart, before any change unless a write fails.

#include <cstddef>
#include <filesystem>

namespace ovid::app {

/// Gives a new project its library, and returns the number of files that it has written.
std::size_t install_library(const std::filesystem::path& project);

/// Renews the library, and prints what has changed. An empty path means the current directory.
void update_library(const std::filesystem::path& project);

}  // namespace ovid::app
