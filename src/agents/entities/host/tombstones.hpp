#pragma once

// A receiver accepts only the next number of a lane, so a send cannot just vanish. Dropping one
// replaces it by a Tombstone, which the relay delivers in its place. The receiver takes whichever
// of the two comes first, so a send that was already offered may still take effect, at most once.

#include <cstdint>
#include <string_view>

#include "agents/entities/host/step_output.hpp"
#include "core/agent/level.hpp"

namespace ovid::entities {

/// The send must be in the shard's outbox, and the shard's log must have kTombstoneLevel.
void drop_send(ShardRecords& records, StepOutput& output, const Message& send);
/// Returns whether the bytes are a tombstone that the partition has accepted, now or earlier.
bool accept_tombstone(ShardRecords& records, Partition partition, std::string_view offered);
/// Removes the tombstone of an acknowledged send, if there is one.
void erase_tombstone(ShardRecords& records, Partition partition, std::uint64_t sequence);

}  // namespace ovid::entities
