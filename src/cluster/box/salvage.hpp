#pragma once

// Rebuilds the state of an agent from the stores of boxes, any of which may be damaged. For each
// shard it takes the latest intact snapshot of any replica, and each later log entry from whichever
// replica has it.

#include <span>
#include <string>
#include <vector>

#include "cluster/replica/context.hpp"
#include "core/store/salvage.hpp"

namespace ovid::cluster {

struct SalvagedAgent {
  std::string type{};  ///< empty if no store knows the agent
  /// Those of the latest layout first, then in the order of the stores. Their slots may overlap, or
  /// leave gaps.
  std::vector<Image> images{};
  Layout layout{};                    ///< the latest of the first store's grid
  std::vector<std::string> losses{};  ///< what is known to be missing, for people
};

struct SalvagedStore {
  store::Salvage contents;
  bool is_damaged = false;
};

/// An agent of `divisible_type` has independent keys, starts from any subset of its snapshot's
/// appended values, and is agent::Shardable; it also gets what follows a loss. Any other agent gets
/// a state that it once had. The images own their bytes. Throws std::runtime_error if the program
/// cannot run the agent.
SalvagedAgent salvage_agent(std::span<const SalvagedStore> stores, const std::string& agent,
                            const FindKind& find_kind, const std::string& divisible_type = {});

}  // namespace ovid::cluster
