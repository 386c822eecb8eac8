#pragma once

// Converts between the values of entities and the messages of the worker protocol
// (docs/internals/worker-protocol.md).

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "entities/handler_runner.hpp"

namespace ovid::workers {

/// Reads the reply to `hello`. Throws std::runtime_error or nlohmann::json::exception if it is
/// malformed.
entities::Schema schema_in(const nlohmann::json& hello);

/// Appends the request as a JSON object without an id, with no `choices` decided. Bytes that are
/// not ASCII stay as they are.
void write_handle_request(std::string& to, const entities::HandlerInput& input);
/// A malformed reply is a failure of the handler. Unless `is_checked`, that includes malformed JSON
/// within its strings.
entities::Outcome outcome_in(const nlohmann::json& reply, entities::Event::Cause cause,
                             bool is_checked = false);
/// Returns a short reply with an error, if this line has an outcome that is certain to exceed the
/// limits; otherwise an empty string. Parsing such a line could stall a box until it is deposed.
std::string error_for_excess(std::string_view line);
bool has_used_time(const nlohmann::json& reply);

/// `type` is "task" or "fake".
nlohmann::json task_request(const char* type, const entities::TaskAttempt& attempt);
/// Throws nlohmann::json::exception if the reply is malformed.
entities::TaskResult task_result_in(const nlohmann::json& reply);

}  // namespace ovid::workers
