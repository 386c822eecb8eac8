#pragma once

// Reads JSON as nlohmann::json does, but several times as fast, and without saying what is wrong.
// The whole state of an entity passes through here in each of its steps.

#include <string_view>

#include <nlohmann/json_fwd.hpp>

namespace ovid::entities {

/// Accepts any bytes, and does not recurse.
bool is_json(std::string_view text);
/// Returns a discarded value unless is_json().
nlohmann::json parsed_json(std::string_view text);

}  // namespace ovid::entities
