#pragma once

// The password of a Redis gateway is the first line of a file, which people write with any editor.

#include <string>
#include <string_view>
#include <vector>

namespace ovid::app {

struct Password {
  /// The line as an editor shows it, in UTF-8, and its bytes in the file if they differ.
  std::vector<std::string> forms{};
  std::string warning{};  ///< never quotes the password
};

/// `path` is for messages. Both throw base::CannotStart.
Password parse_password(std::string_view bytes, const std::string& path);
Password read_password(const std::string& path);

/// A name for the file at this relative path that is valid as a key of a Kubernetes Secret, which
/// has no directories. Different paths have different names.
std::string flat_file_name(const std::string& path);

}  // namespace ovid::app
