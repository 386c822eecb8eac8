#pragma once

// How much of their capacities the shards of stores and applications use, and what operators are
// told about that. A remedy has the word FILE for the service file.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "runtime/operator/health.hpp"
#include "runtime/operator/problems.hpp"

namespace ovid::app {

/// The keys are the names of attributes.
using Capacities = std::map<std::string, cluster::CapacityUse>;

/// Returns nothing for other agents, and for an application unless the replica runs its relay.
Capacities capacities_of(const cluster::Layout& layout, cluster::GroupId group,
                         const cluster::ReplicaStatus& replica);
/// Returns those of the group's leader, or nothing without one.
Capacities capacities_of(const GridHealth& health, cluster::GroupId group);

/// Returns, by the name of each box of a new grid, the bytes that its replicas hold when all of
/// them are full. Agents without a capacity count as empty.
std::map<std::string, std::uint64_t> capacity_by_box(const cluster::Spec& spec);

/// Adds a problem for each capacity that a shard of an application has reached, and a warning for
/// each other capacity of which a shard uses 80 % or more.
void review_capacities(const GridHealth& health, Problems& problems, rpc::Errors& warnings);
/// Returns a warning for each capacity that a shard would exceed after the change. It assumes that
/// the data of a shard is spread evenly over its slots.
std::vector<std::string> exceeded_capacities(const GridHealth& health,
                                             const cluster::Change& change);

}  // namespace ovid::app
