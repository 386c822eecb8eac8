#pragma once

// Splits a JSON object or array without parsing its values. They stay text, because a parsed tree
// would round integers beyond 64 bits.

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::entities {

/// A member of an object, or an item of an array. It borrows from its container.
struct JsonPart {
  std::string_view name;  ///< as it is written between its quotes; empty for an item
  std::string_view value;

  /// Returns the name with its escape sequences decoded.
  std::string decoded_name() const;
};

/// Accepts any bytes, and does not recurse, since a client chooses the depth. With a path, it
/// splits the member to which those names lead, and reads nothing beyond that member.
std::vector<JsonPart> json_parts(std::string_view container,
                                 std::initializer_list<std::string_view> path = {});
/// Returns an empty text if there is no such member.
std::string_view json_member(const std::vector<JsonPart>& members, std::string_view name);
/// Returns the contents of a JSON string, or an empty text for any other value.
std::string json_string(std::string_view value);

/// Removes the marks with which the Python package names the unset fields of pydantic models.
std::string without_unset_marks(std::string_view json);

/// Returns the same text for values that differ only in those marks, or in the order of their
/// objects' members, down to a fixed depth. It accepts any bytes.
std::string sorted_json(std::string_view value);

}  // namespace ovid::entities
