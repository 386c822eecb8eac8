#pragma once

// Whether a store runs scripts. It does unless one of the boxes that found it cannot. The layout
// keeps that decision for all its shards, through every move, resharding and restore, and a box
// that cannot run scripts never hosts a store that does.

#include <map>
#include <string>

#include "replication/cluster/layout/report.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

/// Report::script_obstacles of this box under this layout. Tests Lua only if the grid has a store.
std::map<std::string, std::string> script_obstacles(const Layout& layout, const Settings& box);

/// For an agent whose first groups have just been founded by boxes with these reports.
void decide_scripts(Layout& layout, const std::string& agent, const Reports& reports);

/// Empty unless the change would place a store that runs scripts on a box that cannot.
std::string script_objection(const Layout& layout, const Change& change, const Reports& reports);

/// Throws agent::ScriptsUnavailable if the layout has placed such a store on this box.
void require_scripts(const Layout& layout, const Settings& box);

}  // namespace ovid::cluster
