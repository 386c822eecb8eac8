#pragma once

// Converts between the values of entities and the messages of the worker protocol
// (docs/internals/worker-protocol.md).

#include <chrono>
#include <string>

#include <nlohmann/json.hpp>

#include "agents/entities/handler_runner.hpp"
#include "agents/entities/table_messages.hpp"

namespace ovid::workers {

/// Reads the reply to `hello`. Throws std::runtime_error or nlohmann::json::exception if it is
/// malformed.
entities::Schema schema_in(const nlohmann::json& hello);

/// Appends the request as a JSON object without an id, with no `choices` decided. Bytes that are
/// not ASCII stay as they are.
void write_handle_request(std::string& to, const entities::HandlerInput& input);
/// Returns what answers the handler's reads of tables.
entities::TableReader reader_of(const entities::HandlerInput& input);
/// A workflow's call arrives as a send, but may name a query, whose reply has no state.
/// entities::checked_outcome() knows the method, and so decides whether that reply needs one.
enum class Awaited : bool { No, ByWorkflow };
Awaited awaited_of(const entities::Event& event);
/// A malformed reply is a failure of the handler. Unless `is_checked`, that includes malformed JSON
/// within its strings.
entities::Outcome outcome_in(const nlohmann::json& reply, entities::Event::Cause cause,
                             bool is_checked = false, Awaited awaited = Awaited::No);
bool has_used_time(const nlohmann::json& reply);
/// Throws nlohmann::json::exception if the line is malformed.
entities::LogLine log_line_in(const nlohmann::json& line);

/// Like write_handle_request(). `type` is "task", "fake" or "attempt".
void write_task_request(std::string& to, const char* type, const entities::TaskAttempt& attempt);
nlohmann::json task_request(const char* type, const entities::TaskAttempt& attempt);
/// Applies entities::checked_result(). A malformed reply is a failure of the attempt, or an
/// unstorable result if it has one. Only `postponed` becomes End::Interrupted.
entities::TaskResult task_result_in(const nlohmann::json& reply, bool is_checked = false);

nlohmann::json attempt_request(const entities::TaskAttempt& attempt,
                               const entities::FakeStates& fakes, agent::StepTime time);
/// A malformed reply is a mistake, because the calls of the attempt are then unknown.
entities::AttemptRun attempt_run_in(const nlohmann::json& reply);

}  // namespace ovid::workers
