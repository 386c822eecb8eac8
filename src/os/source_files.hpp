#pragma once
// Recognizes the source files that users name in place of a program or a service file.

#include <algorithm>
#include <array>
#include <string_view>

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

}  // namespace ovid::app
