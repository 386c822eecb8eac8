#pragma once

// The examples and the libraries for Go and JavaScript, which are compiled into the program.
// embed.py generates these functions.

#include <string_view>
#include <vector>

namespace ovid::app {

struct EmbeddedFile {
  std::string_view path;  ///< The path is relative to examples/, the module or the package.
  std::string_view text;
};
using EmbeddedFiles = std::vector<EmbeddedFile>;

EmbeddedFiles example_files();
EmbeddedFiles go_module_files();
EmbeddedFiles npm_package_files();

/// Returns README.md.in, the README of a new application in any language.
std::string_view readme_template();

/// The package's files, in the format of `npm pack`.
struct NpmArchive {
  std::string_view bytes;
  std::string_view integrity;  ///< A lock file records this hash of the bytes.
};
NpmArchive npm_archive();

/// Returns the names that a Python module cannot have, with a space before and after each.
std::string_view reserved_module_names();

}  // namespace ovid::app
