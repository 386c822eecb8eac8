#pragma once

// Parses a line that a worker has sent. Whatever an application's code puts into a reply must cost
// at most that request, and neither end the worker nor stall its box.

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "platform/os/environment.hpp"

namespace ovid::workers {

/// Texts for people are shortened if they are huge, and get U+FFFD for what is not Unicode. If any
/// other field is malformed or excessive, the reply becomes an `error`; one with a result also
/// becomes `unstorable`, which only a task reads. Returns null unless the line is an object.
nlohmann::json reply_in(std::string_view line);

/// Hides secrets in the errors and log lines of a reply. Results, refusals, states and arguments
/// are the application's data, and stay as they are.
void redact_diagnostics(nlohmann::json& reply, const app::Redactor& redactor);

/// Returns the error for a line whose outcome is certain to exceed the limits; otherwise an empty
/// string. Parsing such a line could stall a box until it is deposed.
std::string error_for_excess(std::string_view line);

}  // namespace ovid::workers
