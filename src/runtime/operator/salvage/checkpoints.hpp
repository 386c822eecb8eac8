#pragma once

// Gets an agent whose effects are logged past a gap in its log. A checkpoint replaces all that the
// agent has stored before, so it does not depend on the lost entries. The agent is not run.

#include <cstddef>
#include <optional>
#include <span>

#include "runtime/operator/salvage/shard.hpp"

namespace ovid::salvage {

struct Resumed {
  Shard shard{};
  std::size_t checkpoint = 0;  ///< the index of the batch that has it
  std::size_t end = 0;         ///< of the batches that are applied
};

/// The last checkpoint in these batches, which follow the applier's state, and what the agent has
/// appended between it and the next gap. Nullopt if they have no checkpoint.
std::optional<Resumed> resume_at_checkpoint(const Rebuilding& task, const cluster::Applier& applier,
                                            std::span<const Batch> batches);

/// The same for Logging::Keyed. Each logged change holds a whole record, so all that the batches
/// have are applied, whatever is lost between them.
Shard resume_table(const Rebuilding& task, const cluster::Applier& applier,
                   std::span<const Batch> batches);

}  // namespace ovid::salvage
