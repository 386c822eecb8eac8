#pragma once

// Describes the public methods and queries of an application as an OpenAPI 3.1 document.

#include <cstdint>
#include <string>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "agents/entities/application.hpp"

namespace ovid::gateways::http {

std::string openapi_document(const entities::Schema& schema, const std::string& title,
                             std::uint32_t code_version, bool needs_token, int not_yet_status);

/// Parses a JSON Schema of a method. Returns one that allows anything if the text is none.
nlohmann::json schema_of(std::string_view text);
/// Returns whether a parameter with this schema takes the text of a URL as it is, even if that is
/// also valid JSON.
bool takes_only_text(const nlohmann::json& schema);

}  // namespace ovid::gateways::http
