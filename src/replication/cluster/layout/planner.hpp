#pragma once

// The transformations: pure functions that turn a service file into groups on boxes, and compare it
// with a running grid.

#include <cstdint>
#include <string>
#include <vector>

#include "replication/cluster/layout/report.hpp"

namespace ovid::cluster {

/// A box knows this attribute of applications from kMarginLevel on.
inline constexpr const char* kMarginAttribute = "capacity_margin";
inline constexpr const char* kHistoryAttribute = "history_capacity";
/// An attribute of applications, which a box knows from kHandlerTimeLevel on.
inline constexpr const char* kHandlerTimeAttribute = "handler_seconds";

inline constexpr const char* kChangeRunning =
    "another change is running; wait for it, or stop it with `ovid apply --abort`";

/// Equal for files with the same name, box names, zones and agents.
std::uint64_t fingerprint_of(const Spec& spec);

/// The first layout, without a grid id and founders.
Layout initial_layout(const Spec& spec);

/// Places `target` so that as little as possible moves. With `rebalance`, the change also moves
/// what it takes to spread each group over hosts and zones, and to even out the boxes and the
/// shards.
Change plan_change(const Layout& layout, Spec target, bool rebalance = false);

/// Says what a rebalancing would still move after the change. Returns an empty string if nothing.
std::string rebalancing_advice(const Layout& layout, const Change& change);

/// Whether the change deletes the agent with its data.
bool is_dropped(const Layout& layout, const Change& change, const std::string& agent);

/// One line for each step. Empty if boxes and agents stay as they are.
std::vector<std::string> describe(const Layout& layout, const Change& change);

/// Why the change must not begin; empty if it may.
std::vector<std::string> objections(const Layout& layout, const Change& change,
                                    const Reports& reports, bool delete_data);
std::vector<std::string> objections_to_restore(const Layout& layout, const std::string& agent,
                                               const std::vector<SlotSet>& shards);

}  // namespace ovid::cluster
