#pragma once

// Executes the calls that survive in the log of a store.
//
// A replica cannot do that: it checks each call against the session, the layout and the start of
// the agent that earlier entries have set up, and any of those may be lost. Here the calls and the
// labels of their batches are evidence of what the lost entries did. The invariants:
//
// 1. If nothing is lost or left out, the result is that of cluster::Machine. The rules for time,
//    layouts and cost are the machine's own functions, and check_replay() compares the results.
// 2. A call is executed at most once. It waits for a later copy where a replica would have refused
//    it, and only after a loss is its last copy executed regardless.
// 3. The level, the time and the version of the layout never decrease.
// 4. A moved key arrives with its whole value, or else the report counts it as dropped.

#include <cstddef>
#include <span>

#include "runtime/operator/salvage/senders.hpp"
#include "runtime/operator/salvage/shard.hpp"

namespace ovid::salvage {

struct ReplayedLog {
  std::span<const Batch> batches{};  ///< all that follow the snapshot
  std::size_t applied = 0;           ///< the applier has executed this many of them
  bool follows_mended = false;       ///< the snapshot may lack keys
};

/// Continues from where the applier is, with its agent.
Shard replay_calls(const Rebuilding& task, cluster::Applier& applier, const ReplayedLog& log);

/// Asserts that replay_calls() gets from `start` to the state of `end`, which has applied these
/// intact batches as a replica does.
void check_replay(const Rebuilding& task, cluster::Applier& start, std::span<const Batch> batches,
                  const cluster::Applier& end);

}  // namespace ovid::salvage
