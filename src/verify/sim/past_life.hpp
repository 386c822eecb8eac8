#pragma once
// One process of a simulated node, taken out of its run, so that node::replay() can repeat it
// alone.

#include <memory>
#include <vector>

#include "core/node/recording.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::sim {

struct PastLife {
  link::Config config;
  std::unique_ptr<Control> control;  ///< borrowed by the agents
  std::vector<node::Hosted> agents;  ///< fresh ones
  /// Empty if there was no such process. If it was killed inside a turn, the last ones are not
  /// true: from there on, its agents were asked nothing.
  std::vector<node::Entry> entries;
};

/// Does the run again. `life` counts the node's processes, from 1.
PastLife past_life(const Setting& setting, base::Duration length, base::NodeId node, int life);

/// Repeats the whole run, for agents that share state with those of other nodes. The reader gets
/// the node's events from that process on.
void observe_life(const Setting& setting, base::Duration length, const Birth& process,
                  observe::Reader& reader);

}  // namespace ovid::sim
