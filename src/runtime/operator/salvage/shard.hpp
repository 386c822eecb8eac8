#pragma once

// Rebuilds one group from the records of all its replicas: the latest intact snapshot, and each
// later log entry from whichever replica has it. The built-in store also gets what follows a loss.
// Any other agent gets the latest state that it is known to have had.

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "runtime/operator/salvage/directories.hpp"

namespace ovid::salvage {

struct Shard {
  cluster::Image image{};        ///< owns its bytes; its slots are those that it has data for
  cluster::SlotSet served{};     ///< the others are being moved
  cluster::Version version = 0;  ///< of the layout that it has reached
  cluster::GroupPlan plan{};     ///< in that layout
  Report report{};
  std::set<std::uint64_t> skipped{};  ///< the calls that were left out
  /// What has arrived of a move within which a damaged log ends. Only a store or a table has one.
  std::optional<cluster::Image> partial_import{};
};

/// All is borrowed.
struct Rebuilding {
  cluster::Context& box;
  const GridRecords& grid;
  cluster::GroupId group;
  const std::string& name;               ///< of the group, for warnings
  const std::set<std::uint64_t>& skips;  ///< calls to leave out; see cluster::name_of
  bool cross_checks = false;             ///< see Request
};

/// As far as the applier has come.
Shard shard_of(const cluster::Applier& applier);

/// Stands in for the layout of this version, if the group's log has lost it: the group's part of
/// the latest one up to there that a box has stored.
std::optional<cluster::Layout> stored_layout(const Rebuilding& task, cluster::Version version);

/// Nullopt without a usable snapshot. Throws std::runtime_error if this program cannot run the
/// agent.
std::optional<Shard> rebuild_shard(const Rebuilding& task);

/// The names of the calls that follow the group's earliest snapshot.
std::set<std::uint64_t> logged_calls(const GroupRecords& group);

}  // namespace ovid::salvage
