#pragma once

// Converts between the values of entities and the messages of the worker protocol
// (docs/internals/worker-protocol.md).

#include <nlohmann/json.hpp>

#include "entities/application.hpp"

namespace ovid::workers {

/// Reads the reply to `hello`. Throws std::runtime_error or nlohmann::json::exception if it is
/// malformed.
entities::Schema schema_in(const nlohmann::json& hello);

nlohmann::json handle_request(const entities::Event& event, const entities::StoredState* state,
                              agent::StepTime time);
/// A malformed reply is a failure of the handler.
entities::Outcome outcome_in(const nlohmann::json& reply, entities::Event::Cause cause);
bool has_used_time(const nlohmann::json& reply);

/// `type` is "task" or "fake".
nlohmann::json task_request(const char* type, const entities::TaskAttempt& attempt);
/// Throws nlohmann::json::exception if the reply is malformed.
entities::TaskResult task_result_in(const nlohmann::json& reply);

}  // namespace ovid::workers
