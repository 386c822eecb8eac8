#include "runtime/operator/rollout.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/shown.hpp"
#include "runtime/operator/applications.hpp"

namespace ovid::app {
namespace {

using RolloutAction = RolloutStep::Action;

/// A rollout waits for a task with this many failures. A single one is ordinary bad luck.
constexpr std::uint32_t kSuspectTaskFailures = 2;
/// A rollout stops for a task with this many failures, which the backoff spreads over some 6 s.
constexpr std::uint32_t kFinalTaskFailures = 7;

bool is_release(const CodeByAgent& release, const std::string& agent, AgentCode code) {
  const auto found = release.find(agent);
  return found == release.end() || (found->second.version == code.version &&
                                    (found->second.hash == 0 || found->second.hash == code.hash));
}

/// Returns the code of each agent whose shards all have leaders with the same code.
CodeByAgent leading_code_by_agent(const GridHealth& health) {
  CodeByAgent code;
  std::set<std::string> uneven;
  for (const auto& [group, plan] : health.layout.groups) {
    const auto leader = cluster::leader_of(health.reports, group);
    const auto* replica = leader ? cluster::status_of(health.reports, *leader, group) : nullptr;
    const AgentCode own =
        replica ? AgentCode{replica->code.version, replica->code.hash} : AgentCode{};
    if (!replica || code.try_emplace(plan.agent, own).first->second != own)
      uneven.insert(plan.agent);
  }
  for (const std::string& agent : uneven) code.erase(agent);
  return code;
}

/// Returns the highest version to which a shard of the agent has switched or is switching, or 0.
cluster::AgentVersion switched_version(const GridHealth& health, const std::string& agent) {
  cluster::AgentVersion version = 0;
  for (const auto& [box, report] : health.reports)
    for (const auto& [group, replica] : report.replicas)
      if (const auto plan = health.layout.groups.find(group);
          plan != health.layout.groups.end() && plan->second.agent == agent && replica.epoch > 0)
        version =
            std::max(version, replica.code.is_due ? replica.code.version : replica.code.logged);
  return version;
}

/// Returns null unless the box is a member that is up.
const cluster::Report* member_report(const Survey& survey, const std::string& box) {
  const auto number = survey.layout.spec.boxes.find(box);
  if (number == survey.layout.spec.boxes.end()) return nullptr;
  const auto report = survey.reports.find(number->second);
  return report == survey.reports.end() ? nullptr : &report->second;
}

/// Returns the replicas with data of a member that is up.
std::map<cluster::GroupId, const cluster::ReplicaStatus*> member_replicas(const Survey& survey,
                                                                          const std::string& box) {
  std::map<cluster::GroupId, const cluster::ReplicaStatus*> replicas;
  if (const cluster::Report* report = member_report(survey, box))
    for (const auto& [group, replica] : report->replicas)
      if (replica.epoch > 0 && survey.layout.groups.contains(group)) replicas[group] = &replica;
  return replicas;
}

/// Returns an agent of which the box has other code than the release, or an empty string.
std::string outdated_agent(const Survey& survey, const std::string& box,
                           const CodeByAgent& release) {
  for (const auto& [group, replica] : member_replicas(survey, box))
    if (const std::string& agent = survey.layout.groups.at(group).agent;
        !is_release(release, agent, {replica->code.version, replica->code.hash}))
      return agent;
  return {};
}

/// Returns a phrase about the code of a member that is up, or an empty string if it is the release.
std::string other_code_phrase(const Survey& survey, const std::string& box,
                              const CodeByAgent& release) {
  const std::string agent = outdated_agent(survey, box, release);
  for (const auto& [group, replica] : member_replicas(survey, box)) {
    if (survey.layout.groups.at(group).agent != agent) continue;
    const cluster::AgentVersion own = replica->code.version;
    const cluster::AgentVersion wanted = release.at(agent).version;
    return fmt::format("has other code of {} than this release ({})", agent,
                       own == wanted ? fmt::format("both are version {}", own)
                                     : fmt::format("version {} instead of {}", own, wanted));
  }
  return {};
}

/// Returns the box of the problem, or else one that runs its agent, preferably with the release.
std::string witness_of(const Survey& survey, const ProblemId& id, const CodeByAgent& release) {
  if (!id.box.empty()) return id.box;
  std::string box;
  for (const auto& [group, plan] : survey.layout.groups) {
    const auto leader = cluster::leader_of(survey.reports, group);
    if (plan.agent != id.agent || !leader) continue;
    box = survey.layout.box_name(*leader);
    if (survey.layout.group_name(group) == id.part) break;
    if (id.kind != ProblemKind::Agent && outdated_agent(survey, box, release).empty()) break;
  }
  return box;
}

/// Returns whether the grid gets less from the box than it should.
bool is_troubled(const Survey& survey, const Problems& problems, const std::string& box) {
  return !member_report(survey, box) ||
         std::ranges::any_of(problems, [&](const Problem& each) { return each.id.box == box; }) ||
         std::ranges::any_of(member_replicas(survey, box),
                             [](const auto& each) { return !each.second->code.failure.empty(); });
}

/// The boxes that the grid misses least go first. Those that have the release already go last, so
/// that the way back begins where the bad code is.
int restart_rank(const Survey& survey, const Problems& problems, const CodeByAgent& release,
                 const std::string& box) {
  if (!member_report(survey, box)) return 0;
  const auto is_silent = [&](const Problem& each) {
    return each.id.box == box &&
           (each.id.kind == ProblemKind::NotVoting || each.id.kind == ProblemKind::Disk);
  };
  if (std::ranges::any_of(problems, is_silent)) return 1;
  if (is_troubled(survey, problems, box)) return 2;
  if (outdated_agent(survey, box, release).empty()) return 5;
  const bool can_lead = std::ranges::all_of(member_replicas(survey, box), [](const auto& each) {
    return each.second->code.version == each.second->code.logged;
  });
  return can_lead ? 4 : 3;
}

/// Returns why a group that serves would stop without the box, or an empty string. A group of one
/// or two replicas stops in any order, so that is no objection.
std::string stop_objection(const Survey& survey, const std::string& box) {
  const GridHealth health = survey.health();
  for (const auto& [group, replica] : member_replicas(survey, box)) {
    const cluster::Voters& voters = cluster::most_advanced(survey.reports, group)->voters;
    const cluster::BoxNumber own = survey.layout.spec.boxes.at(box);
    if (voters.size() <= 2 || !health.votes(group, own)) continue;
    std::vector<std::string> missing;
    for (const auto& [other, id] : voters)
      if (other != own &&
          (!health.votes(group, other) || !health.missing_data(group, other).empty() ||
           cluster::is_leaving(survey.reports, other) ||
           survey.reports.at(other).disk == cluster::DiskHealth::Blocked))
        missing.push_back(survey.layout.box_name(other));
    const std::size_t majority = voters.size() / 2 + 1;
    if (voters.size() - missing.size() == majority)
      return fmt::format(
          "stopping box {} would cost {} its majority, because it lacks {}; repair that first, or "
          "pass --allow-outage to rollout.sh",
          box, survey.layout.group_name(group), fmt::join(missing, ", "));
  }
  return {};
}

/// Returns an agent that `max_version` holds below the release, and that only this box could still
/// run once the boxes in `renewed` have the release.
std::string agent_held_on(const Survey& survey, const Release& release, const std::string& box,
                          const std::set<std::string>& renewed) {
  for (const auto& [group, replica] : member_replicas(survey, box)) {
    const std::string& agent = survey.layout.groups.at(group).agent;
    const auto limit = release.spec.max_versions.find(agent);
    const cluster::AgentVersion running = replica->code.logged;
    if (limit == release.spec.max_versions.end() || !replica->code.can_run(running) ||
        release.code.at(agent).version <= std::max(limit->second, running))
      continue;
    bool has_other = false;
    for (const auto& [name, number] : survey.layout.spec.boxes)
      if (const auto* other = cluster::status_of(survey.reports, number, group))
        has_other |= name != box && !renewed.contains(name) && other->code.can_run(running);
    if (!has_other) return agent;
  }
  return {};
}

/// Returns what the file has that must be in force before the new code runs, or an empty string.
std::string needed_first(const cluster::Spec& running, const cluster::Spec& target) {
  for (const auto& [name, agent] : target.agents) {
    if (!running.agents.contains(name)) continue;
    for (const auto& [route, targets] : agent.routes)
      if (!running.agents.at(name).routes.contains(route)) return "a new route of " + name;
  }
  return running.max_versions == target.max_versions ? "" : "another `max_version`";
}

/// Returns what the file has that boxes with the old release may be unable to do.
std::string possible_last(const cluster::Spec& running, const Release& release,
                          const std::optional<config::Configuration>& applied) {
  for (const auto& [name, agent] : release.spec.agents) {
    if (!running.agents.contains(name)) return "the new agent " + name;
    if (running.agents.at(name).attributes != agent.attributes)
      return "other attributes of " + name;
  }
  const auto settings = [](config::Gateway gateway) {
    gateway.listen.clear();
    gateway.announce.clear();
    return gateway;
  };
  for (const config::Gateway& gateway : release.file.gateways)
    if (applied && std::ranges::count(applied->gateways, settings(gateway), settings) == 0)
      return "other settings of gateway " + gateway.name;
  return {};
}

void refuse_unsafe_release(const Survey& survey, const Release& release,
                           const std::optional<config::Configuration>& applied, RolloutPlan& plan) {
  for (const auto& [name, agent] : survey.layout.spec.agents) {
    const auto kept = release.spec.agents.find(name);
    const cluster::AgentVersion running = switched_version(survey.health(), name);
    if (kept == release.spec.agents.end() || kept->second.type != agent.type) {
      if (agent.is_durable())
        plan.refusals.push_back(fmt::format(
            "the file would delete the data of {}; to do that, first remove the agent with `ovid "
            "apply` and --delete-data",
            name));
    } else if (release.code.at(name).version < running) {
      plan.refusals.push_back(fmt::format(
          "{} has switched to version {}, so version {} can never run it again; give this code "
          "version {}",
          name, running, release.code.at(name).version, running + 1));
    }
  }
  if (!applied) return;
  for (const config::Box& before : applied->boxes)
    for (const config::Box& after : release.file.boxes)
      if (before.name == after.name && !after.keys.empty() &&
          std::ranges::find_first_of(before.keys, after.keys) == before.keys.end())
        plan.refusals.push_back(fmt::format(
            "the grid knows no key of box {} in this file; change keys apart from a rollout",
            after.name));
}

void plan_backups(const Survey& survey, const Problems& problems, RolloutPlan& plan) {
  const bool is_healthy = std::ranges::all_of(problems, &Problem::is_warning);
  for (const auto& [name, agent] : survey.layout.spec.agents) {
    if (!agent.is_durable()) continue;
    const auto is_outage = [&agent_name = name](const Problem& each) {
      return each.id.kind == ProblemKind::Outage && each.id.agent == agent_name;
    };
    if (std::ranges::any_of(problems, is_outage))
      plan.notes.push_back(
          fmt::format("{} does not serve, so it gets no backup and no dry run", name));
    else
      plan.steps.push_back({is_healthy ? RolloutAction::Backup : RolloutAction::TryBackup, name});
  }
}

std::vector<RolloutStep> plan_restarts(const Survey& survey, const Problems& problems,
                                       const Release& release, RolloutPlan& plan) {
  std::vector<std::string> boxes;
  for (const auto& [box, number] : release.spec.boxes)
    if (survey.layout.spec.boxes.contains(box)) boxes.push_back(box);
  std::ranges::stable_sort(boxes, {}, [&](const std::string& box) {
    return restart_rank(survey, problems, release.code, box);
  });
  std::vector<RolloutStep> steps;
  std::set<std::string> renewed;
  for (const std::string& box : boxes) {
    if (const std::string agent = agent_held_on(survey, release, box, renewed); !agent.empty()) {
      plan.notes.push_back(fmt::format(
          "box {} keeps its code, because `max_version` holds the switch of {}", box, agent));
      continue;
    }
    renewed.insert(box);
    steps.push_back(
        {member_report(survey, box) ? RolloutAction::Restart : RolloutAction::Revive, box});
  }
  return steps;
}

void list_consequences(const Survey& survey, const Release& release, RolloutPlan& plan) {
  for (const auto& [name, agent] : survey.layout.spec.agents) {
    if (!release.code.contains(name)) continue;
    const cluster::AgentVersion version = release.code.at(name).version;
    const cluster::AgentVersion running = switched_version(survey.health(), name);
    const auto limit = release.spec.max_versions.find(name);
    if (version > std::max(running, cluster::kFirstAgentVersion) &&
        (limit == release.spec.max_versions.end() || version <= limit->second))
      plan.irreversible.push_back(fmt::format(
          "{} switches to version {} once a majority of its replicas has it; lower versions can "
          "then never run it again",
          name, version));
    if (agent.replicas <= 2)
      plan.notes.push_back(fmt::format(
          "{} has fewer than three replicas, so it is unavailable while one of them restarts",
          name));
  }
  plan.irreversible.emplace_back(
      "state that the new code writes stays, and earlier code may be unable to read it");
  plan.irreversible.emplace_back("whatever the tasks of the new code do outside stays done");
}

/// No restart causes such a problem for a moment, so a rollout does not wait for it to pass.
bool is_caused_by_code(ProblemKind kind) {
  return kind == ProblemKind::Agent || kind == ProblemKind::Method || kind == ProblemKind::Parked;
}

bool has_reported_contents(const GridHealth& health, const std::string& agent) {
  return std::ranges::all_of(health.layout.groups, [&](const auto& each) {
    return each.second.agent != agent || keyed_status(health, each.first);
  });
}

/// Nothing is known of the boxes that do not reply, and those that do reply serve nothing.
RolloutPlan plan_founding(const Survey& survey, const Release& release) {
  RolloutPlan plan;
  plan.notes.push_back(survey.obstacle() + "; so all boxes start together, without a backup");
  plan.irreversible.emplace_back(
      "if the boxes already have data, the new code changes it, and a higher version takes over");
  for (const auto& [box, number] : release.spec.boxes)
    if (!survey.replies.contains(box)) plan.steps.push_back({RolloutAction::RequireIdle, box});
  for (const auto& [box, number] : release.spec.boxes)
    plan.steps.push_back({RolloutAction::Start, box});
  plan.steps.push_back({RolloutAction::Found});
  plan.steps.push_back({RolloutAction::Apply});
  return plan;
}

}  // namespace

Baseline baseline_of(const Survey& survey, Problems problems) {
  std::map<std::string, std::set<AgentCode>> installed;
  for (const auto& [box, number] : survey.layout.spec.boxes)
    for (const auto& [group, replica] : member_replicas(survey, box))
      installed[survey.layout.groups.at(group).agent].insert(
          {replica->code.version, replica->code.hash});
  installed.erase(cluster::kController);
  Baseline baseline{std::move(problems)};
  CodeByAgent leading = leading_code_by_agent(survey.health());
  for (const auto& [agent, code] : installed) {
    baseline.code[agent] = {switched_version(survey.health(), agent), leading[agent].hash};
    if (code.size() > 1) baseline.mixed.insert(agent);
  }
  return baseline;
}

Problems failing_tasks(const std::string& agent, const std::vector<entities::Item>& tasks) {
  std::map<std::string, const entities::Item*> worst;
  for (const entities::Item& task : tasks) {
    if (task.is_parked || task.failures < kSuspectTaskFailures) continue;
    const entities::Item*& known = worst[task.method];
    if (!known || known->failures < task.failures) known = &task;
  }
  Problems problems;
  for (const auto& [name, task] : worst)
    problems.push_back(
        {.id = {ProblemKind::Task, {}, agent, name},
         .text = fmt::format("task {} of {} keeps failing; its error after {} attempts: {}",
                             base::on_one_line(name), agent, task->failures,
                             base::on_one_line(task->error)),
         .is_warning = true,
         .count = task->failures});
  return problems;
}

Problem unlisted_tasks(const std::string& agent, const std::string& error) {
  return {.id = {ProblemKind::Task, {}, agent},
          .text = fmt::format("the tasks of {} cannot be listed: {}", agent, error),
          .is_warning = true};
}

RolloutPlan plan_rollout(const Survey& survey, const Problems& problems, const Release& release,
                         const std::optional<config::Configuration>& applied) {
  const cluster::Layout& layout = survey.layout;
  if (layout.grid == 0) return plan_founding(survey, release);
  RolloutPlan plan;
  refuse_unsafe_release(survey, release, applied, plan);
  if (!plan.refusals.empty()) return plan;
  plan_backups(survey, problems, plan);
  list_consequences(survey, release, plan);

  std::vector<RolloutStep> change;
  for (const auto& [box, number] : release.spec.boxes)
    if (!layout.spec.boxes.contains(box)) change.push_back({RolloutAction::Start, box});
  if (layout.change || !layout.earlier_files.empty() || layout.spec.file != release.spec.file)
    change.push_back({RolloutAction::Apply});
  bool removes_box = false;
  for (const auto& [box, number] : layout.spec.boxes)
    if (!release.spec.boxes.contains(box)) {
      removes_box = true;
      plan.notes.push_back(
          fmt::format("box {} leaves the grid; afterwards, disable its unit or delete it", box));
    }
  const std::string first = needed_first(layout.spec, release.spec);
  const std::string last = possible_last(layout.spec, release, applied);
  if (!first.empty() && !last.empty())
    plan.refusals.push_back(fmt::format(
        "the file has {}, which must be applied before the restarts, and {}, which must be applied "
        "after them; make two releases of that",
        first, last));
  // A box that leaves gets no new code and may be dead, so its successor should vote in its place.
  // A running change, however, may be waiting for the new code.
  const bool applies_first = !first.empty() || (removes_box && last.empty() && !layout.change);
  const std::vector<RolloutStep> restarts = plan_restarts(survey, problems, release, plan);
  // A change needs the boxes that are down.
  const auto running = std::ranges::find(restarts, RolloutAction::Restart, &RolloutStep::action);
  const auto split = applies_first ? running : restarts.end();
  plan.steps.insert(plan.steps.end(), restarts.begin(), split);
  plan.steps.insert(plan.steps.end(), change.begin(), change.end());
  plan.steps.insert(plan.steps.end(), split, restarts.end());
  return plan;
}

std::vector<std::string> describe_rollout(const Survey& survey, const Baseline& baseline,
                                          const CodeByAgent& release) {
  if (survey.layout.grid == 0) return {survey.obstacle()};
  std::vector<std::string> lines;
  for (const auto& [box, number] : survey.layout.spec.boxes) {
    std::string state =
        member_report(survey, box) ? other_code_phrase(survey, box, release) : "is down";
    if (state.empty()) state = "has the new code";
    lines.push_back(fmt::format("box {} {}", box, state));
  }
  std::vector<std::string> raised;
  for (const auto& [agent, code] : release) {
    if (!survey.layout.spec.agents.contains(agent)) continue;
    const std::string outage = survey.health().agent_outage(agent);
    lines.push_back(outage.empty() ? agent + " serves" : outage);
    const cluster::AgentVersion running = switched_version(survey.health(), agent);
    const auto before = baseline.code.find(agent);
    if (running > (before == baseline.code.end() ? 1 : before->second.version))
      raised.push_back(fmt::format(
          "{} has switched to version {}, so the previous code needs version {} (`code_version`).",
          agent, running, running + 1));
  }
  lines.emplace_back(
      "To go back, run `ovid deploy` with the previous code, and then its rollout.sh.");
  lines.insert(lines.end(), raised.begin(), raised.end());
  return lines;
}

RolloutWatch::RolloutWatch(Goal goal) : goal_(std::move(goal)) {
  for (const Problem& each : goal_.baseline.problems) tolerated_[each.id] += each.count;
}

RolloutWatch::Verdict RolloutWatch::review(const Survey& survey, const Problems& problems,
                                           base::Time now) {
  objections_.clear();
  witness_.clear();
  is_final_ = false;
  for (const std::string& box : goal_.restarted) review_restarted(survey, problems, box);
  // A new problem must not keep a box from the restart that may be its repair.
  const bool heeds_problems =
      goal_.stopping.empty() || !is_troubled(survey, problems, goal_.stopping);
  if (heeds_problems) review_problems(survey, problems);
  if (const std::string why = stop_objection(survey, goal_.stopping); !why.empty()) object(why, {});
  quiet_since_ = objections_.empty() ? std::min(quiet_since_, now) : base::kNever;
  // Tasks do not restart the settling time, or else a busy service might never get through it.
  if (heeds_problems) review_tasks(survey, problems);
  const bool is_settling = quiet_since_ != base::kNever && now - quiet_since_ < goal_.settling;
  if (is_final_) return Verdict::Failed;
  if (is_settling) return Verdict::Pending;
  if (objections_.empty()) return Verdict::Passed;
  return now >= goal_.deadline ? Verdict::Failed : Verdict::Pending;
}

void RolloutWatch::object(const std::string& text, const std::string& witness, bool is_final) {
  // The other objections may be those of any restart, and would distract from a final one.
  if (is_final && !std::exchange(is_final_, true)) objections_.clear();
  if (objections_.empty()) witness_ = witness;
  if (is_final == is_final_ && std::ranges::count(objections_, text) == 0)
    objections_.push_back(text);
}

bool RolloutWatch::had(ProblemKind kind, const std::string& agent) const {
  return std::ranges::any_of(goal_.baseline.problems, [&](const Problem& each) {
    return each.id.kind == kind && each.id.agent == agent;
  });
}

void RolloutWatch::review_problems(const Survey& survey, const Problems& problems) {
  const CodeByAgent leading = leading_code_by_agent(survey.health());
  std::map<ProblemId, std::uint64_t> counts;
  for (const Problem& each : problems) counts[each.id] += each.count;
  for (const Problem& each : problems) {
    const ProblemKind kind = each.id.kind;
    if (kind == ProblemKind::Task || counts[each.id] <= tolerated_[each.id]) continue;
    if (!is_inherited(each, leading))
      object(each.text, witness_of(survey, each.id, goal_.release),
             is_caused_by_code(kind) && !goal_.release.empty());
    else if (kind == ProblemKind::Parked)
      tolerated_[each.id] = counts[each.id];
  }
  for (const auto& [agent, code] : leading)
    if (is_release(goal_.release, agent, code) && has_reported_contents(survey.health(), agent))
      counted_.insert(agent);
}

void RolloutWatch::review_tasks(const Survey& survey, const Problems& problems) {
  const CodeByAgent leading = leading_code_by_agent(survey.health());
  for (const Problem& each : problems) {
    if (each.id.kind != ProblemKind::Task) continue;
    const std::string& agent = each.id.agent;
    const bool was_hidden =
        had(ProblemKind::Outage, agent) || tolerated_[unlisted_tasks(agent, {}).id] > 0;
    if (was_hidden || tolerated_[each.id] > 0) continue;
    // On the way back, the failures may be those of the bad code, until the next attempt is due.
    const bool was_mixed = goal_.baseline.mixed.contains(agent);
    const auto now = leading.find(agent);
    // While the old code leads, they are no reason to withhold what may be their repair.
    if (now == leading.end() ? was_mixed : !is_release(goal_.release, agent, now->second)) continue;
    object(each.text, witness_of(survey, each.id, goal_.release),
           !was_mixed && each.count >= kFinalTaskFailures);
  }
}

/// Returns whether a problem that exceeds the baseline is nevertheless none of the release's doing.
bool RolloutWatch::is_inherited(const Problem& problem, const CodeByAgent& leading) const {
  const auto& [kind, box, agent, part] = problem.id;
  const auto now = leading.find(agent);
  const auto before = goal_.baseline.code.find(agent);
  const bool release_leads = now != leading.end() && is_release(goal_.release, agent, now->second);
  // Only leaders report what a shard holds.
  const bool was_hidden = had(ProblemKind::Outage, agent);
  if (kind == ProblemKind::Capacity) return was_hidden;
  if (goal_.release.empty() || !is_caused_by_code(kind)) return false;
  // On the way back from a rollout that has stopped, a box with the bad code may take the lead.
  const bool was_mixed = goal_.baseline.mixed.contains(agent);
  if (kind != ProblemKind::Parked) return was_mixed && !release_leads;
  if (!was_mixed && !was_hidden && !had(kind, agent)) return false;
  // The old code may have gone on parking events until the first count under the release.
  return !release_leads || !counted_.contains(agent) ||
         (before != goal_.baseline.code.end() && before->second == now->second);
}

/// The baseline excuses none of this, or else a second run would take a bad release further.
void RolloutWatch::review_restarted(const Survey& survey, const Problems& problems,
                                    const std::string& box) {
  const cluster::Report* report = member_report(survey, box);
  if (!report) {
    const auto own = std::ranges::find(problems, box, [](const auto& each) { return each.id.box; });
    return object(own == problems.end() ? fmt::format("box {} is not up", box) : own->text, box);
  }
  const std::uint64_t incarnation = report->stamp.incarnation;
  if (survey.replies.contains(box) &&
      incarnations_.try_emplace(box, incarnation).first->second != incarnation)
    object(fmt::format("box {} has exited and started again; see its log", box), box, true);
  if (const std::string phrase = other_code_phrase(survey, box, goal_.release); !phrase.empty())
    object(fmt::format("box {} {}", box, phrase), box);
  for (const Problem& each : problems)
    if (each.id.kind == ProblemKind::Worker && each.id.box == box) object(each.text, box);
  const cluster::BoxNumber number = survey.layout.spec.boxes.at(box);
  for (const auto& [group, plan] : survey.layout.groups) {
    if (std::ranges::count(plan.boxes, number) == 0) continue;
    const std::string name = survey.layout.group_name(group);
    const auto* replica = cluster::status_of(survey.reports, number, group);
    if (replica && !replica->code.failure.empty())
      object(fmt::format("{} on {}: {}", name, box, replica->code.failure), box);
    const auto* latest = cluster::most_advanced(survey.reports, group);
    if (!latest || !cluster::leader_of(survey.reports, group)) continue;
    const std::uint64_t mark = marks_.try_emplace(group, latest->applied).first->second;
    if (!survey.health().votes(group, number) || replica->code.is_due ||
        !survey.health().missing_data(group, number).empty() ||
        replica->applied < std::min(mark, latest->applied))
      object(fmt::format("{} on {}: it has not caught up; raise ROLLOUT_WAIT to give it more time",
                         name, box),
             box);
  }
}

}  // namespace ovid::app
