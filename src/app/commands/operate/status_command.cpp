#include "app/commands/operate/status_command.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "app/commands/operate/progress.hpp"
#include "cli/results.hpp"
#include "cluster/layout/agent_versions.hpp"
#include "cluster/layout/controller.hpp"
#include "cluster/layout/upgrade.hpp"
#include "config/box_reader.hpp"
#include "config/topology.hpp"
#include "core/base/shown.hpp"
#include "drivers/net/now.hpp"
#include "operator/applications.hpp"
#include "server/service/grid_client.hpp"

namespace ovid::app {
namespace {

using StatusJson = nlohmann::ordered_json;
using StatusTable = std::vector<std::vector<std::string>>;

StatusJson box_status(const Survey& survey, const net::Member& box, rpc::Errors& problems) {
  const auto found = survey.replies.find(box.name);
  const auto report = [&](const std::string& problem) {
    problems.push_back(fmt::format("box {}: {}", box.name, problem));
  };
  if (found != survey.replies.end()) {
    const rpc::Status::Reply& reply = found->second;
    for (const std::string& problem : reply.problems) report(problem);
    std::vector<std::string> unconnected;
    for (const auto& [peer, number] : survey.layout.spec.boxes)
      if (survey.replies.contains(peer) && !reply.reports.contains(number))
        unconnected.push_back(peer);
    if (reply.layout.grid != survey.layout.grid)
      report(reply.layout.grid == 0 ? "has not joined the grid yet"
                                    : "its data belongs to another grid with the same name");
    else if (!unconnected.empty())
      report(fmt::format("not connected to {}", fmt::join(unconnected, ", ")));
  } else if (!survey.replies.empty()) {
    const std::string why = cluster::exit_reason(survey.layout, survey.reports, box.name);
    report(survey.errors.at(box.name) + (why.empty() ? "" : "; " + why));
  }
  const auto own = std::ranges::find_if(
      survey.reports, [&](const auto& each) { return each.second.box == box.name; });
  const bool is_known = own != survey.reports.end();
  const config::Endpoint address{box.address.host, static_cast<std::uint16_t>(box.address.port)};
  return {{"name", box.name},
          {"address", config::address_text(address)},
          {"up", found != survey.replies.end()},
          {"key_rejected", survey.key_rejected_by.contains(box.name)},
          {"version", is_known ? StatusJson(own->second.release) : StatusJson()},
          {"max_level", is_known ? StatusJson(own->second.levels.max) : StatusJson()}};
}

StatusJson replica_status(const GridHealth& health, cluster::GroupId group, cluster::BoxNumber box,
                          rpc::Errors& problems) {
  const auto* found = cluster::status_of(health.reports, box, group);
  const cluster::ReplicaStatus replica = found ? *found : cluster::ReplicaStatus{};
  const bool up = health.reports.contains(box);
  const bool voting = health.votes(group, box);
  std::string role = voting ? "follower" : "learner";
  if (cluster::leader_of(health.reports, group) == box) role = "leader";
  if (up && (!voting || !replica.problem.empty()))
    problems.push_back(fmt::format("{} on {}: {}", health.layout.group_name(group),
                                   health.layout.box_name(box),
                                   replica.problem.empty() ? "not voting" : replica.problem));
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
  return {{"entities", status->entities},
          {"timers", status->timers},
          {"sends", status->messages},
          {"tasks", status->tasks},
          {"parked", status->parked},
          {"backlog_bytes", status->backlog_bytes},
          {"oldest_task_seconds", oldest_task_seconds(*status, wall_clock())},
          {"limits_reached", status->exhausted}};
}

StatusJson group_status(const GridHealth& health, cluster::GroupId group, rpc::Errors& problems) {
  const cluster::GroupPlan& plan = health.layout.groups.at(group);
  const auto* latest = cluster::most_advanced(health.reports, group);
  const auto leader = cluster::leader_of(health.reports, group);
  if (const std::string outage = health.group_outage(group); !outage.empty())
    problems.push_back(outage);
  const std::string failure = health.agent_failure(group);
  if (!failure.empty()) problems.push_back(health.layout.group_name(group) + " " + failure);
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
          {"replicas", replicas}};
}

void add_replica_warnings(const Survey& survey, rpc::Errors& warnings) {
  for (const auto& [number, report] : survey.reports)
    for (const auto& [group, replica] : report.replicas)
      if (!replica.warning.empty() && survey.layout.groups.contains(group))
        warnings.push_back(survey.layout.group_name(group) + " " + replica.warning);
}

StatusJson grid_status(GridClient& grid) {
  const Survey survey = grid.survey(kStatusTimeout);
  const cluster::Layout& layout = survey.layout;
  const bool founded = layout.grid != 0;
  rpc::Errors problems;
  if (!founded) problems.push_back(survey.obstacle());
  StatusJson boxes = StatusJson::array();
  for (const auto& [name, box] : grid.boxes())
    if (!founded || layout.spec.boxes.contains(name))
      boxes.push_back(box_status(survey, box, problems));
  rpc::Errors warnings = survey.collect(&rpc::Status::Reply::warnings);
  for (const auto& [number, report] : survey.reports)
    if (report.disk != cluster::DiskHealth::Healthy)
      (report.disk == cluster::DiskHealth::Blocked ? problems : warnings)
          .push_back(fmt::format("box {}: {}", report.box, text_of(report.disk)));
  for (const std::string& each : cluster::clock_warnings(survey.reports)) warnings.push_back(each);
  for (const std::string& each : cluster::time_warnings(layout, survey.reports))
    warnings.push_back(each);
  add_replica_warnings(survey, warnings);
  for (const auto& [agent, spec] : layout.spec.agents)
    if (std::string pause = survey.health().agent_pause(agent); !pause.empty())
      problems.push_back(std::move(pause));
  review_applications(survey.health(), wall_clock(), problems, warnings);
  StatusJson groups = StatusJson::array();
  for (const auto& [group, plan] : layout.groups)
    groups.push_back(group_status(survey.health(), group, problems));
  for (const std::string& each : cluster::version_problems(layout, survey.reports))
    problems.push_back(each);
  for (const std::string& each :
       cluster::version_warnings(layout, survey.reports, config::kStoreProtocol))
    warnings.push_back(each);
  return {
      {"name", grid.service().name},
      {"healthy", problems.empty()},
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
      {"problems", problems},
      {"warnings", warnings},
      {"boxes", boxes},
      {"groups", groups}};
}

std::string status_cell(const StatusJson& value) {
  if (value.is_null()) return "-";
  return value.is_string() ? base::printable_lines(value.get<std::string>()) : value.dump();
}

void print_status_table(const StatusTable& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const auto& row : rows)
    for (std::size_t i = 0; i + 1 < row.size(); ++i)
      widths[i] = std::max(widths[i], row[i].size() + 2);
  for (const auto& row : rows) {
    print_result("\n");
    for (std::size_t i = 0; i < row.size(); ++i)
      print_result(fmt::format("{:{}}", row[i], widths[i]));
  }
  print_result("\n");
}

/// Shows versions only to those who use them.
StatusTable replica_table(const StatusJson& groups) {
  StatusTable rows{{"GROUP", "BOX", "ROLE", "APPLIED", "LAG", "SIZE", "VERSION"}};
  bool has_versions = false;
  for (const StatusJson& group : groups)
    for (const StatusJson& each : group["replicas"]) {
      has_versions |= each["version"] > cluster::kFirstAgentVersion;
      rows.push_back({status_cell(group["name"]), status_cell(each["box"]),
                      status_cell(each["role"]), status_cell(each["applied"]),
                      status_cell(each["lag"]),
                      each["bytes"].is_null() ? "-" : format_size(each["bytes"]),
                      status_cell(each["version"])});
    }
  if (!has_versions)
    for (auto& row : rows) row.pop_back();
  return rows;
}

StatusTable application_table(const StatusJson& groups) {
  StatusTable rows{{"GROUP", "ENTITIES", "TIMERS", "SENDS", "TASKS", "PARKED", "BACKLOG"}};
  for (const StatusJson& group : groups) {
    const StatusJson& held = group["application"];
    if (held.is_null()) continue;
    std::vector<std::string>& row = rows.emplace_back(1, status_cell(group["name"]));
    for (const char* count : {"entities", "timers", "sends", "tasks", "parked"})
      row.push_back(status_cell(held[count]));
    row.push_back(format_size(held["backlog_bytes"]));
  }
  return rows;
}

void print_status(const StatusJson& status, const OperatorOptions& options) {
  const auto advise = [&](const std::string& line) {
    print_result(with_complete_commands(line, options));
  };
  const bool founded = status["founded"];
  print_result(
      fmt::format("{}: {}{}\n", status_cell(status["name"]),
                  status["problems"].empty() ? "healthy" : "unhealthy",
                  founded ? fmt::format(", revision {}, level {}", status_cell(status["revision"]),
                                        status_cell(status["level"]))
                          : ""));
  for (const StatusJson& problem : status["problems"])
    advise(fmt::format("  {}\n", status_cell(problem)));
  for (const StatusJson& warning : status["warnings"])
    advise(fmt::format("warning: {}\n", status_cell(warning)));
  if (!status["change"].is_null())
    advise(fmt::format("change in progress: {}\n", status_cell(status["change"])));
  else if (founded && !status["file_applied"].get<bool>())
    advise("this file differs from what the grid runs; see `ovid apply --dry-run`\n");
  if (status["upgradable"].get<bool>())
    advise("every box supports a higher level; `ovid upgrade` raises it\n");
  StatusTable boxes{{"BOX", "ADDRESS", "STATE", "VERSION", "MAX LEVEL"}};
  for (const StatusJson& box : status["boxes"]) {
    const char* failure = box["key_rejected"].get<bool>() ? "rejects the key" : "down";
    boxes.push_back({status_cell(box["name"]), status_cell(box["address"]),
                     box["up"].get<bool>() ? "up" : failure, status_cell(box["version"]),
                     status_cell(box["max_level"])});
  }
  print_status_table(boxes);
  if (founded) print_status_table(replica_table(status["groups"]));
  if (const StatusTable rows = application_table(status["groups"]); rows.size() > 1)
    print_status_table(rows);
}

int probe_box(GridClient& grid, const OperatorOptions& options, base::Time deadline) {
  const bool liveness = options.probe == ProbeKind::Live;
  for (;; std::this_thread::sleep_for(kGridPollInterval)) {
    auto [reply, error] = grid.ask(options.box, rpc::Probe{}, kStatusTimeout);
    if (reply && !liveness) error = reply->obstacle;
    if (!error.empty() && net::now() < deadline) continue;
    const char* state = liveness ? "live" : "ready";
    print_result(error.empty() ? fmt::format("box {} is {}\n", options.box, state)
                               : fmt::format("box {} is not {}: {}\n", options.box, state,
                                             base::on_one_line(error)));
    return error.empty() ? 0 : 1;
  }
}

}  // namespace

int run_status(const OperatorOptions& options) {
  GridClient grid(options.file, options.key);
  const base::Time deadline = net::now() + from_seconds(options.wait_seconds);
  if (!options.box.empty()) return probe_box(grid, options, deadline);
  StatusJson status = grid_status(grid);
  while (!status["problems"].empty() && net::now() < deadline) {
    std::this_thread::sleep_for(kGridPollInterval);
    status = grid_status(grid);
  }
  if (options.json)
    print_result(status.dump(2, ' ', false, StatusJson::error_handler_t::replace) + "\n");
  else
    print_status(status, options);
  return status["problems"].empty() ? 0 : 1;
}

}  // namespace ovid::app
