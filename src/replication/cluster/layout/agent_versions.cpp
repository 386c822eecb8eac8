#include "replication/cluster/layout/agent_versions.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include <fmt/format.h>

namespace ovid::cluster {
namespace {

/// Those with data, by the name of their box.
std::map<std::string, const ReplicaStatus*> running_replicas(const Layout& layout,
                                                             const Reports& reports,
                                                             GroupId group) {
  std::map<std::string, const ReplicaStatus*> replicas;
  for (const BoxNumber box : layout.groups.at(group).hosts())
    if (const ReplicaStatus* status = status_of(reports, box, group); status && status->epoch > 0)
      replicas[layout.box_name(box)] = status;
  return replicas;
}

std::size_t count_voters(const Reports& reports, GroupId group, const Voters& voters,
                         const std::function<bool(const ReplicaStatus&)>& holds) {
  return static_cast<std::size_t>(std::ranges::count_if(voters, [&](const auto& voter) {
    const ReplicaStatus* status = status_of(reports, voter.first, group);
    return status && status->id == voter.second && status->epoch > 0 && holds(*status);
  }));
}

}  // namespace

VersionOutage version_outage(const Layout& layout, const Reports& reports, GroupId group) {
  const ReplicaStatus* latest = most_advanced(reports, group);
  const auto replicas = running_replicas(layout, reports, group);
  if (!latest || replicas.empty() || leader_of(reports, group)) return {};
  const auto voters = [&](const auto& holds) {
    return count_voters(reports, group, latest->voters, holds);
  };
  if (2 * voters([](const auto&) { return true; }) <= latest->voters.size()) return {};
  const auto& [box, furthest] = *std::ranges::max_element(
      replicas, {}, [](const auto& each) { return each.second->executed(); });
  const AgentVersion needed = furthest->code.needed;
  if (voters([&](const auto& each) { return each.code.can_run(needed); }) > 0) return {};
  const std::string name = layout.group_name(group);
  const bool is_due = voters([](const auto& each) { return each.code.is_due; }) > 0;
  if (!is_due && voters([&](const auto& each) { return each.code.version == needed; }) > 0)
    return {fmt::format("{} is stopped: version {} cannot start on any of its running boxes", name,
                        needed)};
  if (furthest->executed() < latest->applied)
    return {fmt::format("{} is stopped, and has lost nothing: its log has inputs that only version "
                        "{} may replay; "
                        "start that version once on box {}, and stop it with SIGTERM",
                        name, needed, box),
            box};
  if (is_due) return {fmt::format("{} has no leader while it switches to a new version", name)};
  if (2 * voters([](const auto& each) { return each.code.is_held; }) > latest->voters.size())
    return {fmt::format(
        "{} is stopped: `max_version` holds the switch, and none of its running boxes has version "
        "{}; start that version on one of them, or raise `max_version` with `ovid apply`",
        name, needed)};
  return {fmt::format(
      "{} is stopped: it runs version {}, which none of its running boxes has; start that version "
      "on one of them, or a working later version on a majority",
      name, needed)};
}

bool is_stranded(const Layout& layout, const Reports& reports, GroupId group) {
  if (version_outage(layout, reports, group).text.empty()) return false;
  const Voters& voters = most_advanced(reports, group)->voters;
  return voters.size() == count_voters(reports, group, voters, [](const ReplicaStatus& each) {
           return !each.code.is_due || each.code.deferred > 0;
         });
}

std::vector<std::string> version_problems(const Layout& layout, const Reports& reports) {
  std::vector<std::string> problems;
  for (const auto& [group, plan] : layout.groups) {
    AgentVersion due = 0;
    for (const auto& [box, replica] : running_replicas(layout, reports, group)) {
      if (!replica->code.failure.empty())
        problems.push_back(
            fmt::format("{} on {}: {}", layout.group_name(group), box, replica->code.failure));
      if (replica->code.is_due) due = std::max(due, replica->code.version);
    }
    if (due > 0)
      problems.push_back(fmt::format("{} {}{}", layout.group_name(group), kSwitching, due));
  }
  return problems;
}

std::set<std::string> version_warnings(const Layout& layout, const Reports& reports,
                                       std::string_view leveled_type) {
  std::set<std::string> warnings;
  for (const auto& [group, plan] : layout.groups) {
    if (plan.agent == kController || layout.spec.agents.at(plan.agent).type == leveled_type)
      continue;
    std::map<AgentVersion, std::pair<std::string, std::uint64_t>> first;  // box and hash
    for (const auto& [box, replica] : running_replicas(layout, reports, group)) {
      const CodeStatus& code = replica->code;
      const AgentVersion running = most_advanced(reports, group)->code.logged;
      if (code.is_held)
        warnings.insert(fmt::format(
            "{}: box {} has version {}, but `max_version` holds the switch; keep version {} on a "
            "box until you raise it",
            plan.agent, box, code.version, running));
      else if (code.version > running && code.failure.empty() && !code.is_due)
        warnings.insert(fmt::format(
            "{}: box {} has version {}; version {} runs until a majority of the replicas has it",
            plan.agent, box, code.version, running));
      if (code.version < running)
        warnings.insert(
            fmt::format("{}: box {} has version {}, but version {} runs; it votes, but cannot lead "
                        "until you install the newer version on it",
                        plan.agent, box, code.version, running));
      const auto& [other, hash] = first.try_emplace(code.version, box, code.hash).first->second;
      if (hash != code.hash)
        warnings.insert(
            fmt::format("{}: boxes {} and {} run different code as version {}; install the same "
                        "code on all boxes",
                        plan.agent, other, box, code.version));
    }
  }
  return warnings;
}

std::string missing_route(const Spec& spec, const std::string& agent, const Kind& kind) {
  for (const auto& [route, name] : kind.required_routes)
    if (!spec.agents.at(agent).routes.contains(route))
      return fmt::format("version {} needs the route `{}`", kind.version, name);
  return {};
}

bool is_held(const Layout& layout, const std::string& agent, AgentVersion version) {
  return version > layout.max_version(agent).value_or(version);
}

std::string awaited_version(const Layout& layout, const Reports& reports,
                            const std::string& agent) {
  std::map<AgentVersion, GroupId> shards;
  for (const auto& [group, plan] : layout.groups)
    if (plan.agent == agent && !plan.fenced)
      if (const ReplicaStatus* status = most_advanced(reports, group))
        shards.emplace(status->code.logged, group);
  if (shards.size() < 2) return {};
  return fmt::format("waiting for {} to switch to version {}; install it on its boxes",
                     layout.group_name(shards.begin()->second), shards.rbegin()->first);
}

bool can_any_lead(const Reports& reports, GroupId group, const std::vector<BoxNumber>& boxes,
                  AgentVersion version) {
  return std::ranges::any_of(boxes, [&](BoxNumber box) {
    const ReplicaStatus* status = status_of(reports, box, group);
    return !status || status->epoch == 0 || status->code.can_run(version);
  });
}

bool await_workers(const Reports& reports, GroupId group, const std::vector<BoxNumber>& boxes,
                   AgentVersion version) {
  std::optional<WorkerState> successor;
  WorkerState other = WorkerState::Unavailable;
  for (const auto& [box, report] : reports) {
    const ReplicaStatus* status = status_of(reports, box, group);
    if (!status || status->epoch == 0) continue;
    const CodeStatus& code = status->code;
    if (std::ranges::count(boxes, box) == 0) {
      if (code.can_run(version)) other = std::min(other, code.worker);
    } else if (code.can_run(version) || code.is_due) {
      successor = std::min(successor.value_or(code.worker), code.worker);
    }
  }
  return successor && other < *successor;
}

std::string founder_refusal(const Layout& layout, const Reports& reports, const std::string& agent,
                            const std::vector<BoxNumber>& boxes, AgentVersion version) {
  if (is_held(layout, agent, version))
    return fmt::format("it has version {} of {}, which is above `max_version`", version, agent);
  const auto is_older = [&](BoxNumber box) {
    return std::ranges::any_of(layout.groups, [&](const auto& group) {
      const ReplicaStatus* status = status_of(reports, box, group.first);
      return group.second.agent == agent && status && status->code.version < version;
    });
  };
  if (2 * std::ranges::count_if(boxes, is_older) < std::ssize(boxes)) return {};
  return fmt::format(
      "it has version {} of {}, but no majority of that agent's boxes does; complete or undo the "
      "rollout first",
      version, agent);
}

std::string version_refusal(const std::vector<Image>& images, const std::string& agent,
                            const Kind& kind) {
  const auto latest = std::ranges::max_element(images, {}, &Image::version);
  if (latest == images.end() || latest->version <= kind.version) return {};
  return fmt::format("the data was saved by version {} of {}, but the program has only version {}",
                     latest->version, agent, kind.version);
}

}  // namespace ovid::cluster
