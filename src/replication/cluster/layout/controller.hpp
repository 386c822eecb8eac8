#pragma once

// The steps of a change, as pure functions from one layout to the next. The leader of the
// controller group commits each result to its log, so any successor resumes where it stopped.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replication/cluster/layout/report.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

/// Names the present stores of the group's boxes, which must be up, as its first voters.
void found_group(GroupPlan& plan, Version version, const Reports& reports);

Layout begin_change(Layout layout, Change change, std::uint64_t token);

/// Stops the running change. Replicas and slots that have moved stay where they are.
Layout abort_change(Layout layout);

/// Ends the pause in which a restore has left an application. No change may be running.
Layout resumed(Layout layout, const std::string& agent);

/// Why a controller group that has lost its data cannot be replaced now; empty if it can.
std::vector<std::string> rebuild_objections(const Layout& layout, const Reports& reports);
/// Replaces a controller group that has lost its data. All boxes must be up.
Layout replace_controller(Layout layout, const Reports& reports);

/// The next layout, or nullopt while the change waits. Slots move about `move_bytes` at a time.
std::optional<Layout> advance(const Layout& layout, const Reports& reports, std::size_t move_bytes);

/// What the running change is doing or waiting for.
std::string progress_of(const Layout& layout, const Reports& reports);

}  // namespace ovid::cluster
