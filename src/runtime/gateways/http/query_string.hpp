#pragma once

// Turns the query string of a URL into the arguments of a query, by the schemas of its parameters.

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "agents/entities/application.hpp"

namespace ovid::gateways::http {

struct QueryString {
  std::string arguments{};  ///< a JSON object, which the application has yet to check
  std::optional<base::Duration> wait{};
  bool has_unknown_name = false;
  /// Names what the URL may have distorted, in case the application rejects the arguments. It is
  /// empty, or begins with a semicolon.
  std::string advice{};
};

/// Accepts any bytes. Returns the arguments, or why the text is malformed.
std::variant<QueryString, std::string> parse_query_string(std::string_view text,
                                                          const entities::Schema::Method& method);

}  // namespace ovid::gateways::http
