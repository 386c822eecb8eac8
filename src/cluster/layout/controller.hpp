#pragma once

// The steps of a change, as pure functions from one layout to the next. The leader of the
// controller group commits each result to its log, so any successor resumes where it stopped.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/layout/report.hpp"

namespace ovid::cluster {

/// Names the present stores of the group's boxes, which must be up, as its first voters.
void found_group(GroupPlan& plan, Version version, const Reports& reports);

Layout begin_change(Layout layout, Change change, std::uint64_t token);

/// Stops the running change. Replicas and slots that have moved stay where they are.
Layout abort_change(Layout layout);

/// Replaces the groups of an agent by new ones with these slots, whose data `founder` has.
Layout begin_restore(Layout layout, const std::string& agent, const std::vector<SlotSet>& shards,
                     const Voters& founder, bool delete_data, std::uint64_t token);

/// Replaces a controller group that has lost its data. All boxes must be up.
Layout replace_controller(Layout layout, const Reports& reports);

/// The next layout, or nullopt while the change waits. Slots move about `move_bytes` at a time.
std::optional<Layout> advance(const Layout& layout, const Reports& reports, std::size_t move_bytes);

/// What the running change is doing or waiting for.
std::string progress_of(const Layout& layout, const Reports& reports);

}  // namespace ovid::cluster
