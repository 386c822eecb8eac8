#pragma once
// Recognizes source files, and the directories that have none of a project's own.

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "platform/os/releases.hpp"

namespace ovid::app {

inline bool is_compiled_source(std::string_view path) {
  constexpr std::array kExtensions{".c",    ".cc",  ".cpp", ".cts", ".go", ".hpp",
                                   ".java", ".mts", ".rs",  ".ts",  ".tsx"};
  return std::ranges::any_of(kExtensions, [&](const char* each) { return path.ends_with(each); });
}

inline bool is_source_file(std::string_view path) {
  constexpr std::array kExtensions{".cjs", ".js", ".mjs", ".py", ".rb"};
  return is_compiled_source(path) ||
         std::ranges::any_of(kExtensions, [&](const char* each) { return path.ends_with(each); });
}

inline bool is_virtual_environment(const std::filesystem::path& path) {
  std::error_code ignored;
  return exists(path / "pyvenv.cfg", ignored) || exists(path / "conda-meta", ignored);
}

/// Returns whether a directory belongs to libraries or tools.
inline bool is_foreign_directory(const std::filesystem::path& path) {
  constexpr std::array<std::string_view, 5> kNames{"node_modules", "__pycache__", "site-packages",
                                                   "ovid-data", kReleasesDirectory};
  const std::string name = path.filename();
  return name.starts_with('.') || std::ranges::count(kNames, name) > 0 ||
         is_virtual_environment(path);
}

}  // namespace ovid::app
