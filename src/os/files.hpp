#pragma once
// Whole files: those that commands are given, and those that they make, such as pictures.

#include <cstddef>
#include <limits>
#include <string>
#include <string_view>

namespace ovid::app {

/// Appends the file to `bytes`. Returns the error, also if it has more than `bytes_max`; "" if all
/// was read.
std::string read_file(const std::string& path, std::string& bytes,
                      std::size_t bytes_max = std::numeric_limits<std::size_t>::max());

/// Replaces the file, or throws CannotStart with the reason.
void write_file(const std::string& path, std::string_view bytes);

}  // namespace ovid::app
