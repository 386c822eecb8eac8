#include "app/commands/status/status_command.hpp"

#include <algorithm>
#include <iostream>
#include <optional>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "app/commands/operate/progress.hpp"
#include "app/commands/status/credential_query.hpp"
#include "app/commands/status/rollout_status.hpp"
#include "app/commands/status/status_page.hpp"
#include "app/commands/status/status_report.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/server/service/grid_client.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

using StatusTable = std::vector<std::vector<std::string>>;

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

void print_status(const StatusJson& status, const Remedies& remedies,
                  const OperatorOptions& options) {
  const auto advise = [&](const std::string& line) {
    print_result(with_complete_commands(line, options));
  };
  const auto print_findings = [&](const char* prefix, const StatusJson& texts) {
    for (const StatusJson& text : texts) {
      advise(fmt::format("{}{}\n", prefix, status_cell(text)));
      // Only problems are indented, so that scripts can tell them from the other lines.
      if (const auto remedy = remedies.find(text.get<std::string>()); remedy != remedies.end())
        advise(fmt::format("hint: {}\n", base::printable_lines(remedy->second)));
    }
  };
  const bool founded = status["founded"];
  print_result(
      fmt::format("{}: {}{}\n", status_cell(status["name"]),
                  status["problems"].empty() ? "healthy" : "unhealthy",
                  founded ? fmt::format(", revision {}, level {}", status_cell(status["revision"]),
                                        status_cell(status["level"]))
                          : ""));
  print_findings("  ", status["problems"]);
  print_findings("warning: ", status["warnings"]);
  for (const StatusJson& problem : status.value("new_problems", StatusJson::array()))
    advise(fmt::format("new since the baseline: {}\n", status_cell(problem)));
  if (!status["change"].is_null())
    advise(fmt::format("change in progress: {}\n", status_cell(status["change"])));
  for (const std::string& note : status_notes(status)) advise(note + "\n");
  StatusTable boxes{{"BOX", "ADDRESS", "STATE", "VERSION", "MAX LEVEL"}};
  for (const StatusJson& box : status["boxes"]) {
    const char* failure = box["key_rejected"].get<bool>() ? "rejects the key" : "down";
    const char* state = box["draining"].get<bool>() ? "draining" : "up";
    boxes.push_back({status_cell(box["name"]), status_cell(box["address"]),
                     box["up"].get<bool>() ? state : failure, status_cell(box["version"]),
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
  if (options.serve) return serve_status(options);
  if (options.rollout == RolloutQuery::Credentials) {
    answer_credentials(load_service(options.file), std::cin);
    return 0;
  }
  GridClient grid(options.file, options.key);
  const base::Time deadline = net::now() + from_seconds(options.wait_seconds);
  if (!options.box.empty()) return probe_box(grid, options, deadline);
  if (options.rollout != RolloutQuery::None) return answer_rollout(grid, options);
  std::optional<RolloutWatch> watch;
  if (!options.baseline.empty()) watch.emplace(watch_goal(grid, options));
  StatusJson status;
  Remedies remedies;
  auto verdict = RolloutWatch::Verdict::Pending;
  for (;; std::this_thread::sleep_for(kGridPollInterval)) {
    const Survey survey = grid.survey(kStatusTimeout);
    StatusReport report = status_report(grid, survey, options);
    status = std::move(report.json);
    remedies = std::move(report.remedies);
    if (watch) verdict = watch->review(survey, report.problems, net::now());
    if (watch ? verdict != RolloutWatch::Verdict::Pending
              : status["problems"].empty() || net::now() >= deadline)
      break;
  }
  if (watch) status["new_problems"] = watch->objections();
  if (options.json)
    print_result(status.dump(2, ' ', false, StatusJson::error_handler_t::replace) + "\n");
  else
    print_status(status, remedies, options);
  return status[watch ? "new_problems" : "problems"].empty() ? 0 : 1;
}

}  // namespace ovid::app
