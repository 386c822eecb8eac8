#pragma once

// Parses a line that a worker has sent. Whatever an application's code puts into a reply must cost
// at most that request, and neither end the worker nor stall its box.

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "platform/os/redactor.hpp"

namespace ovid::workers {

/// Texts for people are shortened if they are huge, and get U+FFFD for what is not Unicode. If any
/// other field is malformed or excessive, the reply becomes an `error`; one with a result also
/// becomes `unstorable`, which only a task reads. Returns null unless the line is an object.
nlohmann::json reply_in(std::string_view line);

/// Hides secrets in the errors and log lines of a reply, and in a task's refusal, which often
/// quotes a provider's error. Everything else is the application's data, and stays as it is.
void redact_diagnostics(nlohmann::json& reply, bool is_task, const app::Redactor& redactor);

/// Returns the error for a line whose outcome is certain to exceed the limits; otherwise an empty
/// string. Parsing such a line could stall a box until it is deposed.
std::string error_for_excess(std::string_view line);

}  // namespace ovid::workers
