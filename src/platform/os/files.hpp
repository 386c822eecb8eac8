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

/// The text of a file as editors save it: in UTF-8, UTF-16 or UTF-32, with or without a byte order
/// mark. Bytes in any other encoding are not converted. If most lines end in CR alone, those line
/// ends become LF; CR LF is kept.
std::string as_utf8(std::string_view bytes);

/// Makes the creation or replacement of `path` durable. Throws CannotStart.
void sync_parent(const std::string& path);

/// Creates the directory and its missing parents durably, for their owner only. False if it already
/// existed. Throws CannotStart.
bool make_private_directory(const std::string& path);

}  // namespace ovid::app
