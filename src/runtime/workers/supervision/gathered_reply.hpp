#pragma once

// Records an outcome for an open `gather` without a worker. A library would parse and write the
// whole state for it, which makes the cost of a large `gather` quadratic.

#include <cstdint>
#include <optional>

#include "agents/entities/handler_runner.hpp"

namespace ovid::workers {

/// Returns what a library's `#reply` would, if the event leaves other members open. It returns
/// nothing for a state that code of this `version` has to upgrade, or to check against its limits.
std::optional<entities::Outcome> gathered_reply(const entities::HandlerInput& input,
                                                std::uint32_t version);

}  // namespace ovid::workers
