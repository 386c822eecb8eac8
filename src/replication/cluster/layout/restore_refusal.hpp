#pragma once

// Decides whether a restore may begin, and which boxes may found its groups. The controller's
// leader and the founders ask before they act, and `ovid restore` asks with what a survey has
// shown.

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "core/base/error.hpp"
#include "replication/cluster/layout/restore_plan.hpp"

namespace ovid::cluster {

/// Returns why the grid's level is too low for the restore.
base::Error restore_refusal(const Layout& layout, const RestoredShards& shards);
/// Returns why the restore must not begin now, whatever code the founders have.
base::Error restore_refusal(const Layout& layout, const Reports& reports,
                            const RestoredShards& shards);

/// Returns the code that a box has for an agent, if that is known.
using FounderCode = std::function<std::optional<Kind>(BoxNumber, const std::string& agent)>;

/// Returns why a founder must not start the agent from its shard.
base::Error founding_refusal(const Layout& layout, const Reports& reports,
                             const RestoredShards& shards, const FounderCode& code_of);

/// Assigns each shard to the first of its own boxes whose code may found it, or else to the first.
/// A shard keeps its founder if all of its boxes are `unreachable` for the operator. Nothing
/// changes below kSpreadRestoreLevel, or if the layout does not admit the restore.
void spread_founders(const Layout& layout, const Reports& reports, RestoredShards& shards,
                     const FounderCode& code_of, const std::set<BoxNumber>& unreachable);

}  // namespace ovid::cluster
