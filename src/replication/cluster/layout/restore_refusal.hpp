#pragma once

// Decides whether the box that leads the controller may begin a restore. That box asks before it
// does, and `ovid restore --dry-run` asks with what a survey of the grid has shown.

#include <functional>
#include <string>

#include "replication/cluster/layout/report.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

/// What the layout alone says against the restore; empty if nothing.
std::string restore_refusal(const Layout& layout, const AgentImages& data);

/// Returns the code that the founding box has for an agent, or null if that is not known.
using FounderCode = std::function<const Kind*(const std::string& agent)>;

/// Why box `founder` must not found the restored groups now; empty if it may.
std::string restore_refusal(const Layout& layout, const Reports& reports, const AgentImages& data,
                            BoxNumber founder, const FounderCode& code_of);

}  // namespace ovid::cluster
