#pragma once

// Lists the entities of an application for the status page, a batch at a time.

#include <string>

#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// Takes a JSON object with `agent`, and optionally a `type` and the `cursor` of an earlier result.
/// Returns one with `entities` and the next `cursor`, which is null at the end. It only reads, and
/// like `ovid entities` needs an operator's key. It throws if the request is malformed or fails.
std::string list_entities(const OperatorOptions& options, const std::string& request);

}  // namespace ovid::app
