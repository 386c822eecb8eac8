#pragma once

// Checks a value against a JSON Schema, and words a mismatch for the client.

#include <string>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

namespace ovid::entities {

/// Returns why the value does not fit, with the path to the part that is wrong, or else an empty
/// string. The value must have passed normalize_arguments(), alone or within others. The formats of
/// strings are left to the application, whose language decides what it accepts.
std::string schema_mismatch(const nlohmann::json& schema, std::string_view value);

}  // namespace ovid::entities
