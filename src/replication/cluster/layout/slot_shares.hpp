#pragma once

// This divides the hash slots of an agent among its shards.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "replication/cluster/layout/layout.hpp"

namespace ovid::cluster {

/// An application keeps the entities of so many consecutive slots, a partition, in the first one.
inline constexpr std::uint16_t kPartitionSlots = 64;

/// Returns the number of partitions whose entities are in these slots.
std::size_t partitions_in(const SlotSet& slots);

/// Gives each shard an equal share of the slots, or of an application's partitions. Only what is
/// above a share changes its owner. An application whose shards have equal shares of the slots, as
/// an earlier release has left them, is divided again only with `rebalance`.
void share_slots(const std::vector<GroupPlan*>& shards, bool rebalance);

}  // namespace ovid::cluster
