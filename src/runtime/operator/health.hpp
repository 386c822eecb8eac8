#pragma once

// Conclusions from a layout and the reports of its boxes, which boxes and commands share. Functions
// that return text return an empty string if nothing is wrong.

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/operator/requests.hpp"

namespace ovid::app {

/// Borrows both.
struct GridHealth {
  const cluster::Layout& layout;
  const cluster::Reports& reports;

  /// Whether the replica is up and a voter in the latest known membership.
  bool votes(cluster::GroupId group, cluster::BoxNumber box) const;
  bool has_lost_controller() const;
  /// The box that accepts changes: the controller's leader, or the one that would rebuild it.
  std::optional<cluster::BoxNumber> coordinator() const;

  std::string founding_obstacle() const;
  std::string unknown_agent(const std::string& agent) const;
  std::string group_outage(cluster::GroupId group) const;
  /// How the group's agent fails, although it runs.
  std::string agent_failure(cluster::GroupId group) const;
  /// Why the agent is paused, and what ends that.
  std::string agent_pause(const std::string& agent) const;
  /// Empty as long as one of its shards has a leader.
  std::string agent_outage(const std::string& agent) const;
  /// Says what a running replica has to fetch or apply before its group can rely on its data.
  std::string missing_data(cluster::GroupId group, cluster::BoxNumber box) const;
  std::string readiness_obstacle(cluster::BoxNumber box) const;
  std::string restore_objection(const rpc::Restore& restore) const;
  /// Why the running change cannot end without an operator, even with all boxes up.
  std::string impasse() const;
};

/// Why data of one type cannot be restored into an agent of another; empty if they are equal.
std::string type_mismatch(const std::string& data_type, const std::string& agent,
                          const std::string& agent_type);

}  // namespace ovid::app
