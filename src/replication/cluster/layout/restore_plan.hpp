#pragma once

// Plans a restore. Each image of the source becomes a group with a single first voter, its founder.
// Only that box gets the image from the operator; the other replicas join as in any change.

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "replication/cluster/layout/report.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

/// What the controller needs to know of an Image.
struct RestoredShard {
  SlotSet slots{};
  Level level = kFirstLevel;
  AgentVersion version = kFirstAgentVersion;
  BoxNumber founder = 0;

  static auto fields(auto& self) {
    return std::tie(self.slots, self.level, self.version, self.founder);
  }
};
/// The key is the name of the agent.
using RestoredShards = std::map<std::string, std::vector<RestoredShard>>;

RestoredShards shards_of(const AgentImages& data, BoxNumber founder);

/// Returns the first layout of a restore, but without founders, on which no placement depends. One
/// later step replaces the groups of all these agents. Several agents stay paused until all have
/// connected to their routes. No agent may have objections_to_restore().
Layout plan_restore(Layout layout, const RestoredShards& shards);

/// Completes that layout. The founders must be up.
Layout begin_restore(const Layout& layout, const Reports& reports, const RestoredShards& shards,
                     bool delete_data, std::uint64_t token);

}  // namespace ovid::cluster
