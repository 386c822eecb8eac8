#pragma once

// Raises the level of a grid, as a change of two steps. First the layout names the new level, and
// each box that supports it pledges: its store refuses older programs from then on. The level rises
// once every box has reported its pledge. A box that has returned to an older program therefore
// either has not pledged, and aborts the change, or cannot start.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replication/cluster/layout/report.hpp"

namespace ovid::cluster {

/// The highest level that all these boxes support.
Level common_level(const Reports& reports);

/// Why the grid cannot be raised to this level now; empty if it can.
std::vector<std::string> upgrade_objections(const Layout& layout, const Reports& reports,
                                            Level level);
Layout begin_upgrade(Layout layout, Level level, std::uint64_t token);

/// What to tell an operator about a box whose program, of this release, lacks the grid's level.
std::string program_too_old(const std::string& release, Level grid);
/// The same for a box that is down, if a peer has met it with such a program; otherwise empty.
std::string exit_reason(const Layout& layout, const Reports& reports, const std::string& box);
/// Why data of a higher level cannot be restored into the grid.
std::string data_too_new(Level data, Level grid);

// While Layout::is_upgrading().

/// What it waits for; empty if the next step can be taken.
std::string awaited_pledge(const Layout& layout, const Reports& reports);
/// The layout that completes or aborts it, or nullopt while it waits.
std::optional<Layout> advance_upgrade(const Layout& layout, const Reports& reports);
Layout abort_upgrade(Layout layout);

}  // namespace ovid::cluster
