#pragma once

// Takes the strings and numbers out of a call and puts others in, so that tests can vary it. They
// stay JSON text, as in json/parts.hpp.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/call.hpp"

namespace ovid::entities {

/// A JSON value that is neither an object nor an array.
struct Scalar {
  std::string name;  ///< the plain_name() of the nearest member around it
  std::string json;

  bool is_string() const { return json.starts_with('"'); }
  bool is_number() const { return json.find_first_of("-0123456789") == 0; }
};

/// Returns a name without case and underscores, so that Go's `TotalCents` equals `total_cents`.
std::string plain_name(std::string_view name);
/// Returns the text as a JSON string.
std::string json_of(std::string_view text);

std::vector<Scalar> scalars_in(std::string_view json);
/// Returns the call's key, under the name of its type, followed by the scalars of its arguments.
std::vector<Scalar> values_of(const Call& call);
/// Reverses values_of().
Call with_values(Call call, std::span<const Scalar> values);

}  // namespace ovid::entities
