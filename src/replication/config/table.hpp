#pragma once
// A table in plain text.

#include <string>
#include <vector>

namespace ovid::config {

/// A header and rows of the same length.
using Table = std::vector<std::vector<std::string>>;
std::string aligned(const Table& rows);

}  // namespace ovid::config
