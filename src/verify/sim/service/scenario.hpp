#pragma once

// The files of a service's campaign, and the options that concern its simulation.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "verify/sim/campaign.hpp"

namespace ovid::service_sim {

/// Some seeds shed load early if the kind of an application has this among its rare states.
inline constexpr const char* kOverloadState = "call rejected by an overloaded shard";

/// Each seed has its own copy.
struct Scenario {
  Scenario(std::vector<config::Configuration> all_files, const app::AgentKinds& all_kinds,
           const sim::CampaignOptions& campaign, const sim::ServiceMode& service);

  /// Replaces a file by one with the same boxes.
  void replace(std::size_t index, config::Configuration file);
  /// The first file, and the agents and routes that the others add.
  config::Configuration united() const;
  /// Whether the seed may cause overload, as verify/sim/overload.hpp defines it.
  bool may_overload() const { return !checks_progress; }

  std::vector<config::Configuration> files;
  std::shared_ptr<const app::AgentKinds> kinds;
  std::map<std::string, cluster::BoxNumber> boxes;  ///< of all files; the numbers are node ids
  std::vector<cluster::Spec> specs;                 ///< by file
  bool randomize;                                   ///< `--draw all`
  bool checks_progress;                             ///< `--progress`
  sim::Faults faults;                               ///< those that the campaign may inject
  base::Duration planned_length;
  base::Duration length;  ///< after the cuts of the reduction
  sim::Reduction reduction{};
  bool is_unreliable;     ///< `--network unreliable`
  bool requires_replies;  ///< `--require-replies`
  std::uint64_t fuel;     ///< `--fuel`
  sim::Mix mix;
  bool has_message_faults = false;  ///< there are routes, and faults for them
  bool restarts_agents;
};

}  // namespace ovid::service_sim
