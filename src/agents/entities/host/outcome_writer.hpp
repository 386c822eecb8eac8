#pragma once

// Turns the outcome of a handler into records. Its state, sends, timers and tasks all become
// changes to the table, and so commit together.

#include <cstdint>

#include "agents/entities/host/step_output.hpp"

namespace ovid::entities {

/// The handler must have returned. Returns the first sequence number of its sends and tasks.
std::uint64_t write_outcome(ShardRecords& records, StepOutput& output, const Message& message,
                            const Outcome& outcome);

}  // namespace ovid::entities
