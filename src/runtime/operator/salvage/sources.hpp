#pragma once

// Decides where each hash slot of a restored agent comes from. Groups are told apart by their ids,
// and never by the slots that they have.

#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "runtime/operator/salvage/directories.hpp"

namespace ovid::salvage {

struct Request {
  std::string agent{};
  cluster::FindKind find_kind{};
  std::set<std::uint64_t> skips{};  ///< calls to leave out; see cluster::name_of
  /// Shows the call that is being executed. May be null.
  std::shared_ptr<cluster::DeathRecord> progress{};
  /// Also executes an intact log of a store by the rules for a damaged one, and asserts that the
  /// result is that of a replica. For tests, because it doubles the work.
  bool cross_checks = false;
};

struct SalvagedAgent {
  std::string type{};                    ///< empty if no directory knows the agent
  std::vector<cluster::Image> images{};  ///< own their bytes, and have no slot in common
  cluster::SlotSet retired{};            ///< of groups that were ignored for that reason
  Report report{};
  /// See Shard::partial_import. These are the last resort for slots that no other source has. The
  /// report does not count what they lack.
  std::vector<cluster::Image> partial_imports{};
};

/// A slot comes from the first grid that has it, and there from the group that held it last. Groups
/// that the grid has retired or replaced are ignored. Throws std::runtime_error if this program
/// cannot run the agent, or a call cannot be left out.
SalvagedAgent salvage_agent(std::span<const Directory> directories, const Request& request);

/// The slots that none of the images has.
cluster::SlotSet missing_slots(std::span<const cluster::Image> images);

/// Adds what `more` has of the missing slots. Only the sets of slots are trimmed: a restored group
/// drops the data of slots that it does not own.
void fill_missing_slots(std::vector<cluster::Image>& images, std::vector<cluster::Image> more);

}  // namespace ovid::salvage
