#pragma once

// What the reports of boxes say about the code of agents, for the controller and for operators.

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/cluster/layout/report.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

struct VersionOutage {
  std::string text{};
  /// The box that must run an earlier version once to replay its log, if that is the remedy.
  std::string replaying_box{};
};

/// Why no replica of a group without a leader may lead; empty unless its versions are the reason.
VersionOutage version_outage(const Layout& layout, const Reports& reports, GroupId group);
/// Whether all voters are up, and none has a version that may lead. The group then serves nothing
/// until a box restarts, and such a box begins with the layout that it has stored.
bool is_stranded(const Layout& layout, const Reports& reports, GroupId group);
/// New versions that cannot start, and switches that are under way.
std::vector<std::string> version_problems(const Layout& layout, const Reports& reports);
/// Boxes whose code differs from what their group runs, or from each other's. Agents of
/// `leveled_type` behave alike in all programs, so their code is not compared.
std::set<std::string> version_warnings(const Layout& layout, const Reports& reports,
                                       std::string_view leveled_type);
/// Why this code would drop messages as that agent of `spec`; empty if it has all its routes.
std::string missing_route(const Spec& spec, const std::string& agent, const Kind& kind);
/// Whether the operator holds the agent below this version.
bool is_held(const Layout& layout, const std::string& agent, AgentVersion version);
/// Slots move only between shards that run the same version. Empty if all shards of the agent do.
std::string awaited_version(const Layout& layout, const Reports& reports, const std::string& agent);
/// False if all of these boxes are known to have other code than this version.
bool can_any_lead(const Reports& reports, GroupId group, const std::vector<BoxNumber>& boxes,
                  AgentVersion version);
/// Returns whether a replica with this version has better workers than all those on `boxes` that
/// could succeed it.
bool await_workers(const Reports& reports, GroupId group, const std::vector<BoxNumber>& boxes,
                   AgentVersion version);
/// Why a box with this version must not found the groups of a restore: it would switch them alone,
/// although the switch is held, or most of `boxes` have older code. Empty if it may.
std::string founder_refusal(const Layout& layout, const Reports& reports, const std::string& agent,
                            const std::vector<BoxNumber>& boxes, AgentVersion version);
/// Empty unless a later version than that of the kind has saved one of these images.
std::string version_refusal(const std::vector<Image>& images, const std::string& agent,
                            const Kind& kind);

}  // namespace ovid::cluster
