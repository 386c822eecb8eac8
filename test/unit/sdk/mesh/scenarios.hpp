#pragma once

// Random runs of the mesh library. Each throws std::runtime_error if a promise breaks.

#include <cstdint>

namespace ovid::mesh {

struct Counts {
  int downs = 0;
  int clean_exits = 0;
  int blocked_sends = 0;
};

/// Three programs send and read at their own pace, through resets. If it `ends_sessions`, there
/// are also partitions, kills, exits and disconnections.
Counts run_fixed_mesh(std::uint64_t seed, bool ends_sessions);
/// Nodes join through two seeds, leave, crash and move, with short and long partitions, and with
/// claims of taken ids.
Counts run_open_mesh(std::uint64_t seed);

}  // namespace ovid::mesh
