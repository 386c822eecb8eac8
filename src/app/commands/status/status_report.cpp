#include "app/commands/status/status_report.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/status/method_report.hpp"
#include "app/commands/status/rollout_status.hpp"
#include "core/base/shown.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/local_addresses.hpp"
#include "platform/zeromq/resolver.hpp"
#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/placement.hpp"
#include "replication/cluster/layout/upgrade.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/topology.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/capacities.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

constexpr const char* kKeyRemedy = "Pass the key of an operator or an observer with `--key`.";
constexpr const char* kFailingCodeRemedy =
    "Find the error in the leader's log, and roll out corrected code.";
constexpr const char* kWorkerRemedy =
    "If it lasts, read what the worker has printed to the box's log. The box keeps retrying.";

struct StatusProblems {
  std::string file;  // the service file
  std::string service;
  Problems all{};
  Remedies remedies{};  // of findings that need not be in `all`

  void add(ProblemId id, const std::string& text, const std::string& remedy = "") {
    all.push_back({std::move(id), text, remedy});
  }
  void warn(ProblemId id, const std::string& text, const std::string& remedy) {
    all.push_back({std::move(id), text, remedy, true});
  }
};

/// `ovid run` is advised only where it would find the data of the box. A deployed box has its data
/// elsewhere, and the service file does not say whether a box on another host is deployed.
std::string start_remedy(const std::string& file, const std::string& service,
                         const net::Member& box) {
  const std::string instance = service + "-" + box.name;
  const std::string& host = box.address.host;
  if (host == fmt::format("{}-0.{}", instance, service))
    return fmt::format(
        "Kubernetes restarts it. If it stays down, see `kubectl describe pod {0}-0` and `kubectl "
        "logs {0}-0`.",
        instance);
  std::error_code ignored;
  if ((net::is_loopback_host(host) || LocalAddresses().contains(host)) &&
      exists(std::filesystem::path(RawBox().data) / service / box.name, ignored) &&
      !std::filesystem::exists("/etc/ovid/" + instance, ignored))
    return fmt::format(
        "Start it on its host with `{} run {} {}`. If it runs, see its log and `ovid doctor`.",
        own_program(), shell_word(file), shell_word(box.name));
  return fmt::format(
      "Start it on its host as before, so that it finds its data. Under systemd, that is `sudo "
      "systemctl start ovid@{0}`, and its log is in `journalctl -u ovid@{0}`. If it runs, see "
      "`ovid doctor`.",
      instance);
}

/// A box of version 0.5.0 names no worker, so all its problems have one identity.
void add_own_problems(const std::string& box, const rpc::Status::Reply& reply,
                      StatusProblems& problems) {
  for (const auto& [why, gateway] : reply.unusable_gateways)
    problems.add({ProblemKind::Box, box, {}, gateway}, fmt::format("box {}: {}", box, why));
  for (const std::string& problem : reply.problems) {
    if (reply.unusable_gateways.contains(problem)) continue;
    const auto worker = reply.workers.find(problem);
    problems.add(worker == reply.workers.end()
                     ? ProblemId{ProblemKind::Box, box}
                     : ProblemId{ProblemKind::Worker, box, {}, worker->second},
                 fmt::format("box {}: {}", box, problem),
                 worker == reply.workers.end() ? "" : kWorkerRemedy);
  }
  for (const std::string& warning : reply.warnings)
    if (const auto worker = reply.workers.find(warning); worker != reply.workers.end())
      problems.warn({ProblemKind::Worker, box, {}, worker->second},
                    fmt::format("box {}: {}", box, base::on_one_line(warning)), kWorkerRemedy);
}

ProblemId group_problem(ProblemKind kind, const cluster::Layout& layout, cluster::GroupId group,
                        const std::string& box = "") {
  return {kind, box, layout.groups.at(group).agent, layout.group_name(group)};
}

StatusJson box_status(const Survey& survey, const net::Member& box, StatusProblems& problems) {
  const auto found = survey.replies.find(box.name);
  const auto report = [&](const std::string& problem, const std::string& remedy) {
    problems.add(
        {found == survey.replies.end() ? ProblemKind::Unreachable : ProblemKind::Disconnected,
         box.name},
        fmt::format("box {}: {}", box.name, problem), remedy);
  };
  if (found != survey.replies.end()) {
    const rpc::Status::Reply& reply = found->second;
    add_own_problems(box.name, reply, problems);
    const std::vector<std::string> unconnected = survey.unconnected_peers(box.name);
    if (reply.layout.grid == 0 && survey.layout.grid != 0)
      report("has not joined the grid yet", "Wait. If it lasts, run `ovid doctor`.");
    else if (reply.layout.grid != survey.layout.grid)
      report("its data belongs to another grid with the same name",
             "Stop the box, move its directory aside, and start it empty.");
    else if (!unconnected.empty())
      report(fmt::format("not connected to {}", fmt::join(unconnected, ", ")),
             reply.layout.version < survey.layout.version &&
                     unconnected.size() + 1 == survey.replies.size()
                 ? "Allow connections in both directions; `ovid doctor` examines them. If the box "
                   "has missed a change of its peers' keys, restart it with the applied file and "
                   "--trust-local-keys."
                 : "Allow connections in both directions; `ovid doctor` examines them.");
  } else if (!survey.replies.empty()) {
    const std::string why = cluster::exit_reason(survey.layout, survey.reports, box.name);
    report(survey.errors.at(box.name) + (why.empty() ? "" : "; " + why),
           survey.key_rejected_by.contains(box.name) ? kKeyRemedy
           : why.empty() ? start_remedy(problems.file, problems.service, box)
                         : "");
  }
  const auto own = std::ranges::find_if(
      survey.reports, [&](const auto& each) { return each.second.box == box.name; });
  const bool is_known = own != survey.reports.end();
  const bool is_draining = is_known && own->second.draining && found != survey.replies.end();
  const config::Endpoint address{box.address.host, static_cast<std::uint16_t>(box.address.port)};
  return {{"name", box.name},
          {"address", config::address_text(address)},
          {"up", found != survey.replies.end()},
          {"draining", is_draining},
          {"key_rejected", survey.key_rejected_by.contains(box.name)},
          {"version", is_known ? StatusJson(own->second.release) : StatusJson()},
          {"max_level", is_known ? StatusJson(own->second.levels.max) : StatusJson()}};
}

StatusJson replica_status(const GridHealth& health, cluster::GroupId group, cluster::BoxNumber box,
                          StatusProblems& problems) {
  const auto* found = cluster::status_of(health.reports, box, group);
  const cluster::ReplicaStatus replica = found ? *found : cluster::ReplicaStatus{};
  const bool up = health.reports.contains(box);
  const bool voting = health.votes(group, box);
  std::string role = voting ? "follower" : "learner";
  const auto leader = cluster::leader_of(health.reports, group);
  if (leader == box) role = "leader";
  const char* const remedy =
      leader ? "Wait until it has copied the state from the leader, and stop no other box of the "
               "group."
             : "It cannot catch up without a leader. Attend to the group first, and stop no other "
               "box of it.";
  if (up && (!voting || !replica.problem.empty()))
    problems.add(
        group_problem(voting ? ProblemKind::Replica : ProblemKind::NotVoting, health.layout, group,
                      health.layout.box_name(box)),
        fmt::format("{} on {}: {}", health.layout.group_name(group), health.layout.box_name(box),
                    replica.problem.empty() ? "not voting" : replica.problem),
        replica.problem.empty() ? remedy : "");
  if (const std::string missing = health.missing_data(group, box); voting && !missing.empty())
    problems.add(
        group_problem(ProblemKind::NotVoting, health.layout, group, health.layout.box_name(box)),
        fmt::format("{} on {}: catching up; {}", health.layout.group_name(group),
                    health.layout.box_name(box), missing),
        "Wait until it has caught up, and stop no other box of the group.");
  return {{"box", health.layout.box_name(box)},
          {"role", up ? role : "down"},
          {"voting", voting},
          {"applied", up ? StatusJson(replica.applied) : StatusJson()},
          {"lag", up ? StatusJson(lag_of(health.reports, group, replica)) : StatusJson()},
          {"bytes", up ? StatusJson(replica.bytes) : StatusJson()},
          {"version", up && replica.epoch > 0 ? StatusJson(replica.code.version) : StatusJson()},
          {"problem", replica.problem.empty() ? StatusJson() : StatusJson(replica.problem)}};
}

base::Duration wall_clock() {
  return std::chrono::system_clock::now().time_since_epoch();
}

StatusJson application_status(const GridHealth& health, cluster::GroupId group) {
  const auto status = keyed_status(health, group);
  if (!status) return {};
  StatusJson shares = StatusJson::array();
  for (const cluster::BacklogShare& share : status->backlog_shares)
    shares.push_back({{"kind", share.is_task ? "tasks" : "sends"},
                      {"name", share.name},
                      {"entity", share.entity.empty() ? StatusJson() : StatusJson(share.entity)},
                      {"count", share.count},
                      {"bytes", share.bytes}});
  StatusJson data = StatusJson::array();
  for (const cluster::BacklogShare& share : status->data_shares)
    data.push_back({{"name", share.name}, {"count", share.count}, {"bytes", share.bytes}});
  StatusJson throttled = StatusJson::array();
  for (const auto& [task, limit] : status->throttled_tasks)
    throttled.push_back(
        {{"name", task}, {"new_tasks", limit.new_tasks}, {"retries", limit.retries}});
  StatusJson ends = StatusJson::array();
  for (const auto& [type, counts] : status->ends.by_type)
    ends.push_back({{"type", type}, {"outcomes", by_workflow_outcome(counts)}});
  return {{"entities", status->entities},
          {"timers", status->timers},
          {"sends", status->messages},
          {"tasks", status->tasks},
          {"parked", status->parked},
          {"parked_tasks", status->parked_tasks},
          {"throttled_tasks", throttled},
          {"ended_workflows", ends},
          {"history_bytes", status->histories.bytes},
          {"backlog_bytes", status->backlog_bytes},
          {"backlog_shares", shares},
          {"data_shares", data},
          {"oldest_task_seconds", oldest_task_seconds(*status, wall_clock())},
          {"timer_lag_seconds", status->timer_lag_seconds},
          {"limits_reached", status->exhausted}};
}

StatusJson capacity_status(const GridHealth& health, cluster::GroupId group) {
  StatusJson all = StatusJson::object();
  for (const auto& [name, use] : capacities_of(health, group))
    all[name] = {{"bytes", use.bytes}, {"limit", use.limit}};
  return all;
}

StatusJson group_status(const GridHealth& health, cluster::GroupId group,
                        StatusProblems& problems) {
  const cluster::GroupPlan& plan = health.layout.groups.at(group);
  const auto* latest = cluster::most_advanced(health.reports, group);
  const auto leader = cluster::leader_of(health.reports, group);
  if (const std::string outage = health.group_outage(group); !outage.empty())
    problems.add(group_problem(ProblemKind::Outage, health.layout, group), outage);
  const std::string failure = health.agent_failure(group);
  if (!failure.empty())
    problems.add(group_problem(ProblemKind::Agent, health.layout, group),
                 health.layout.group_name(group) + " " + failure, kFailingCodeRemedy);
  const auto max_version = health.layout.max_version(plan.agent);
  std::set<cluster::BoxNumber> boxes(plan.boxes.begin(), plan.boxes.end());
  if (latest)
    for (const auto& [box, id] : latest->voters) boxes.insert(box);
  StatusJson replicas = StatusJson::array();
  for (const cluster::BoxNumber box : boxes)
    replicas.push_back(replica_status(health, group, box, problems));
  return {{"name", health.layout.group_name(group)},
          {"agent", plan.agent},
          {"shard", plan.shard},
          {"slots", cluster::count_of(plan.slots)},
          {"leader", leader ? StatusJson(health.layout.box_name(*leader)) : StatusJson()},
          {"lost", cluster::is_lost(health.layout, health.reports, group)},
          {"paused", plan.paused},
          {"bytes", latest ? StatusJson(latest->bytes) : StatusJson()},
          {"version", latest ? StatusJson(latest->code.logged) : StatusJson()},
          {"max_version", max_version ? StatusJson(*max_version) : StatusJson()},
          {"failing", failure.empty() ? StatusJson() : StatusJson(failure)},
          {"application", application_status(health, group)},
          {"capacities", capacity_status(health, group)},
          {"replicas", replicas}};
}

void add_replica_warnings(const Survey& survey, rpc::Errors& warnings, Remedies& remedies) {
  for (const auto& [number, report] : survey.reports)
    for (const auto& [group, replica] : report.replicas)
      if (!replica.warning.empty() && survey.layout.groups.contains(group)) {
        warnings.push_back(survey.layout.group_name(group) + " " + replica.warning);
        remedies[warnings.back()] = "Make what the agent saves deterministic.";
      }
}

/// A workflow that reads the local time replays differently after a change of leader.
void add_time_zone_warnings(const Survey& survey, rpc::Errors& warnings) {
  for (const auto& [agent, spec] : survey.layout.spec.agents) {
    std::map<std::string, std::string> boxes_by_zone;
    for (const auto& [box, reply] : survey.replies)
      if (const auto own = reply.traffic.applications.find(agent);
          own != reply.traffic.applications.end() && !own->second.time_zone.empty() &&
          std::ranges::count(spec.boxes, box) > 0) {
        std::string& boxes = boxes_by_zone[own->second.time_zone];
        boxes += (boxes.empty() ? "" : ", ") + box;
      }
    if (boxes_by_zone.size() < 2) continue;
    std::string zones;
    for (const auto& [zone, boxes] : boxes_by_zone)
      zones +=
          fmt::format("{}UTC{} on {}", zones.empty() ? "" : "; ", base::on_one_line(zone), boxes);
    warnings.push_back(fmt::format(
        "the handlers of {} have different time zones ({}); set TZ = \"UTC\" in [environment], "
        "and unset TZ in the boxes' own environments",
        agent, zones));
  }
}

StatusJson report_methods(const Survey& survey, StatusProblems& problems) {
  const std::vector<MethodHealth> methods = review_methods(survey);
  for (const MethodHealth& each : methods)
    if (each.is_problem())
      problems.add({ProblemKind::Method, {}, each.agent, each.method}, complaint_about(each),
                   kFailingCodeRemedy);
    else if (each.state != MethodHealth::State::Working)
      problems.warn({ProblemKind::Method, {}, each.agent, each.method}, complaint_about(each),
                    "The leader's log names the entities. If the code is at fault, roll out "
                    "corrected code to all boxes.");
  return methods_status(methods);
}

void review_disks(const Survey& survey, StatusProblems& problems, rpc::Errors& warnings) {
  for (const auto& [number, report] : survey.reports) {
    if (report.disk == cluster::DiskHealth::Healthy) continue;
    const std::string text = fmt::format("box {}: {}", report.box, text_of(report.disk));
    if (report.disk == cluster::DiskHealth::Blocked)
      problems.add({ProblemKind::Disk, report.box}, text);
    else
      warnings.push_back(text);
    problems.remedies[text] = "Check `dmesg` and the other users of the disk, or replace the box.";
  }
}

StatusJson grid_status(const GridClient& grid, const Survey& survey, base::Duration unix_now,
                       StatusProblems& problems) {
  const cluster::Layout& layout = survey.layout;
  const bool founded = layout.grid != 0;
  if (!founded)
    problems.add({ProblemKind::Unfounded}, survey.obstacle(),
                 survey.key_rejected_by.empty()
                     ? "Start all boxes, from the same file. If they run, `ovid doctor` examines "
                       "the connections."
                     : kKeyRemedy);
  StatusJson boxes = StatusJson::array();
  for (const auto& [name, box] : grid.boxes())
    if (!founded || layout.spec.boxes.contains(name))
      boxes.push_back(box_status(survey, box, problems));
  rpc::Errors warnings = survey.collect(&rpc::Status::Reply::warnings);
  for (const Problem& each : problems.all)
    if (!each.is_warning) std::erase(warnings, each.text);
  review_disks(survey, problems, warnings);
  for (const std::string& each : cluster::clock_warnings(survey.reports)) warnings.push_back(each);
  for (const std::string& each : cluster::time_warnings(layout, survey.reports))
    warnings.push_back(each);
  for (const std::string& each : cluster::placement_warnings(with_hosts(layout), survey.reports))
    warnings.push_back(each);
  add_replica_warnings(survey, warnings, problems.remedies);
  add_time_zone_warnings(survey, warnings);
  for (const auto& [agent, spec] : layout.spec.agents)
    if (std::string pause = survey.health().agent_pause(agent); !pause.empty())
      problems.add({ProblemKind::Paused, {}, agent}, pause);
  review_applications(survey.health(), unix_now, problems.all, warnings);
  review_capacities(survey.health(), problems.all, warnings);
  StatusJson groups = StatusJson::array();
  for (const auto& [group, plan] : layout.groups)
    groups.push_back(group_status(survey.health(), group, problems));
  for (const std::string& each : cluster::version_problems(layout, survey.reports))
    problems.add({ProblemKind::Version}, each);
  for (const std::string& each :
       cluster::version_warnings(layout, survey.reports, config::kStoreProtocol))
    warnings.push_back(each);
  const StatusJson methods = report_methods(survey, problems);
  rpc::Errors texts;
  for (const Problem& each : problems.all)
    if (!each.is_warning)
      texts.push_back(each.text);
    else if (std::ranges::count(warnings, each.text) == 0)
      warnings.push_back(each.text);
  return {
      {"name", grid.service().name},
      {"healthy", texts.empty()},
      {"founded", founded},
      {"revision", layout.revision},
      {"level", founded ? StatusJson(layout.level) : StatusJson()},
      {"upgradable", founded && cluster::upgrade_objections(layout, survey.reports,
                                                            cluster::common_level(survey.reports))
                                    .empty()},
      {"scripts_off", layout.scripts_off},
      {"file_applied",
       founded && layout.earlier_files.empty() && layout.spec.file == grid.service().text},
      {"change",
       layout.change ? StatusJson(cluster::progress_of(layout, survey.reports)) : StatusJson()},
      {"problems", texts},
      {"warnings", warnings},
      {"baseline", baseline_json(baseline_of(survey, problems.all))},
      {"boxes", boxes},
      {"groups", groups},
      {"methods", methods},
      {"http", http_status(survey)}};
}

}  // namespace

StatusReport status_report(const GridClient& grid, const Survey& survey,
                           const OperatorOptions& options) {
  StatusProblems problems{options.file, grid.service().name};
  StatusReport report;
  report.unix_time = wall_clock();
  report.json = grid_status(grid, survey, report.unix_time, problems);
  report.remedies = std::move(problems.remedies);
  for (const Problem& each : problems.all)
    if (!each.remedy.empty()) report.remedies[each.text] = each.remedy;
  report.problems = std::move(problems.all);
  return report;
}

std::vector<std::string> status_notes(const StatusJson& status) {
  std::vector<std::string> notes;
  if (status["change"].is_null() && status["founded"].get<bool>() &&
      !status["file_applied"].get<bool>())
    notes.emplace_back("this file differs from what the grid runs; see `ovid apply --dry-run`");
  if (status["upgradable"].get<bool>())
    notes.emplace_back("every box supports a higher level; `ovid upgrade` raises it");
  return notes;
}

}  // namespace ovid::app
