#pragma once

// Fences. A group is deleted with its data only after it has committed that it serves nothing, or
// after a majority of it has reported the loss of that data. Otherwise a group that is cut off
// could go on acknowledging writes.

#include <optional>
#include <string>
#include <tuple>

#include "replication/cluster/layout/report.hpp"

namespace ovid::cluster {

/// Stops the groups of an agent, from layout `version` on.
void fence_agent(Layout& layout, const std::string& agent, Version version);

/// Whether the group has a leader, or the voters to elect one.
bool has_majority(const Layout& layout, const Reports& reports, GroupId group);
/// What an operator can do for a group without a majority.
std::string majority_remedy(const Reports& reports, GroupId group);
/// Why the group cannot be fenced now; empty if it can.
std::string fence_objection(const Layout& layout, const Reports& reports, GroupId group);
/// Names a fenced group that may still be serving; empty if there is none.
std::string awaited_fence(const Layout& layout, const Reports& reports);
/// Whether the agent has been used, and the group has not lost the result.
bool holds_data(const Layout& layout, const Reports& reports, GroupId group);

/// The slots whose data a group has, at one point of its log.
struct Coverage {
  GroupId group = 0;
  Version version = 0;  ///< of the layout that it has applied
  SlotSet served{};     ///< no other group has accepted a write to these
  /// Slots that it has stopped serving. Their recipient may have accepted writes since.
  std::optional<SlotMove> leaving{};

  static auto fields(auto& self) {
    return std::tie(self.group, self.version, self.served, self.leaving);
  }
};
Coverage coverage_of(const Layout& applied, GroupId group);

}  // namespace ovid::cluster
