#pragma once
// Parses TOML into the document tree that the JSON reader uses, so that both share their checks.

#include <cstddef>
#include <string_view>
#include <variant>

#include "replication/config/json.hpp"

namespace ovid::config {

/// The layout of a grid contains the file, and is sent to every box.
inline constexpr std::size_t kServiceFileBytesMax = std::size_t{128} << 10;

/// Accepts any bytes; the mistake is the first syntax error. A table's members are sorted by key.
std::variant<Json, Mistake> read_toml(std::string_view file);

}  // namespace ovid::config
