#pragma once
// Advice for a user who has named a project's code in place of its service file.

#include <string>
#include <string_view>

namespace ovid::app {

/// Returns one line for a file that is no valid configuration, or an empty string if the file may
/// have been meant as one. `bytes` are those that could be read.
std::string file_advice(const std::string& path, std::string_view bytes);

}  // namespace ovid::app
