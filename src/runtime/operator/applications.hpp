#pragma once

// What operators learn of applications from a survey, and the requests that they send to all shards
// of one.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/operator/problems.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {

bool is_application(const cluster::Layout& layout, const std::string& agent);
/// Returns whether a restore has left the application paused, and no operator has resumed it yet.
bool awaits_resumption(const cluster::Layout& layout, const std::string& agent);

/// Returns what the leader of the group reports; nullopt without one, or while it is paused.
std::optional<cluster::KeyedStatus> keyed_status(const GridHealth& health, cluster::GroupId group);
/// Returns the age of the oldest open task, in whole seconds.
std::int64_t oldest_task_seconds(const cluster::KeyedStatus& status, base::Duration unix_now);
/// Names the counts of one type in cluster::EndCounts.
std::map<std::string, std::uint64_t> by_workflow_outcome(const std::vector<std::uint64_t>& counts);

/// Returns a phrase such as "2 parked events and 1 parked task".
std::string parked_work(std::uint64_t events, std::uint64_t tasks);

/// Adds what needs an operator's attention. A remedy has the word FILE for the service file.
void review_applications(const GridHealth& health, base::Duration unix_now, Problems& problems,
                         rpc::Errors& warnings);

/// Has one partition of each shard of an application, and the box through which to call it.
using ShardContacts = std::map<std::uint8_t, std::string>;
/// Leaves out the shards that have no leader or no partition.
ShardContacts shard_contacts(const Survey& survey, const std::string& agent);

/// Makes all these shards at once refuse deliveries and acknowledgements for this long. A duration
/// of 0 ends that. `done` gets the first error, or an empty string.
void freeze_shards(OperatorSession& session, const ShardContacts& shards, const std::string& agent,
                   base::Duration duration, const std::function<void(const std::string&)>& done);

}  // namespace ovid::app
