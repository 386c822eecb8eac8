#pragma once
// Finds the sources from which a Go or TypeScript program was built. It needs no toolchain, and no
// help from the program, whose copy of the library may be old.

#include <filesystem>
#include <set>
#include <string_view>

namespace ovid::workers {

/// Returns the sources of one file of a program, which has these contents. Both paths are absolute.
/// The result has no tests, and no files of other programs. It is empty if the sources are absent.
std::set<std::filesystem::path> sources_of_built(const std::filesystem::path& file,
                                                 std::string_view contents,
                                                 const std::filesystem::path& service_directory);

}  // namespace ovid::workers
