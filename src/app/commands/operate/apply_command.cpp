#include "app/commands/operate/apply_command.hpp"

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <utility>

#include "cluster/layout/planner.hpp"
#include <fmt/format.h>

#include "app/cli/results.hpp"
#include "app/commands/operate/changes.hpp"
#include "app/commands/operate/file_differences.hpp"
#include "app/runtime/configuration_file.hpp"
#include "app/runtime/service_spec.hpp"
#include "app/security/credentials.hpp"
#include "app/service/service_files.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

template <typename Sent>
std::string send_change(GridClient& grid, const std::string& box, Sent request) {
  const auto response = grid.ask(box, std::move(request), GridClient::kStatusTimeout);
  if (response.reply) refuse_on(*response.reply);
  return response.error;
}

std::vector<std::string> steps_to(const config::Configuration& target, const Survey& survey,
                                  const cluster::Change& change) {
  const cluster::Layout& layout = survey.layout;
  std::vector<std::string> steps = cluster::describe(layout, change);
  if (cluster::is_lost(layout, survey.reports, layout.controller()))
    steps.insert(steps.begin(), "rebuild the controller");
  for (const config::Configuration& file : parse_applied(rpc::Members::of(layout).files))
    for (const std::string& step : file_differences(file, target))
      if (std::ranges::count(steps, step) == 0) steps.push_back(step);
  if (steps.empty() && (layout.spec.file != target.text || !layout.earlier_files.empty()))
    steps.emplace_back("store this version of the file");
  return steps;
}

/// Addresses and keys that would cut off a running box, or the operator.
rpc::Errors lockouts(GridClient& grid, const Survey& survey) {
  rpc::Errors objections;
  const config::Configuration& target = grid.service();
  if (grid.key() && std::ranges::count(target.operator_keys, grid.key()->public_key) == 0)
    objections.emplace_back("the file removes the operator key in use; apply it with another key");
  for (const config::Configuration& file : parse_applied({survey.layout.spec.file}))
    for (const auto& [number, report] : survey.reports) {
      const config::Box* before = box_named(file, report.box);
      const config::Box* after = box_named(target, report.box);
      if (!before || !after || member_of(*before) == member_of(*after)) continue;
      if (const auto probe = grid.ask(report.box, rpc::Probe{}); !probe.reply)
        objections.push_back(fmt::format(
            "box {} is running, but not with the address and keys in this file ({}); restart it "
            "with them first",
            report.box, probe.error));
    }
  return objections;
}

void confirm_steps() {
  print_error("Apply these steps? [y/N] ");
  std::string answer;
  if (!std::getline(std::cin, answer)) print_error("\n");
  if (answer != "y" && answer != "Y" && answer != "yes")
    throw base::CannotStart("not confirmed, so nothing was changed; --yes skips the prompt");
}

cluster::Layout submit_file(GridClient& grid, const cluster::Layout& compared, rpc::Apply request) {
  const auto submit = [&](const Survey& survey, const std::string& box) -> std::string {
    if (survey.layout.version < compared.version) return "the reachable boxes are out of date";
    if (survey.layout.token != compared.token)
      refuse_on({"another change has begun in the meantime; run the command again"});
    request.seen = survey.layout.version;  // rebuilding the controller advances it
    return send_change(grid, box, request);
  };
  return submit_change(grid, submit,
                       [&](const cluster::Layout& now) { return now.token == request.token; });
}

int await_applied(GridClient& grid, const cluster::Layout& begun) {
  const Survey survey = follow_change(grid, begun);
  if (survey.layout.aborted) throw base::CannotStart("the change was aborted");
  for (const auto& [box, reply] : survey.replies)
    for (const std::string& problem : reply.problems)
      if (survey.layout.spec.boxes.contains(box))
        print_error(fmt::format("warning: box {}: {}\n", box, base::on_one_line(problem)));
  print_result(fmt::format("applied revision {}\n", survey.layout.revision));
  return 0;
}

int abort_running_change(const OperatorOptions& options) {
  GridClient grid(options.file, options.key);
  const cluster::Layout running = find_grid(grid).layout;
  if (!running.change) throw base::CannotStart("no change is in progress");
  const auto submit = [&](const Survey&, const std::string& box) {
    return send_change(grid, box, rpc::Abort{running.token});
  };
  submit_change(grid, submit, [&](const cluster::Layout& now) {
    return now.version >= running.version &&
           (now.aborted || !now.change || now.token != running.token);
  });
  if (!follow_change(grid, running).layout.aborted)
    throw base::CannotStart("the change completed before it could be aborted");
  print_result("aborted; completed steps remain in effect until the next `ovid apply`\n");
  return 0;
}

}  // namespace

int run_apply(const OperatorOptions& options) {
  if (options.abort) return abort_running_change(options);
  const auto file = read_configuration(options.file, options.kinds);
  if (const auto* unusable = std::get_if<Unusable>(&file)) return unusable->exit_status;
  const auto& service = std::get<config::Configuration>(file);
  GridClient grid(options.file, options.key);
  refuse_on(security_objections(service, options.file));
  const cluster::Spec target = spec_of(service, options.kinds);
  const Survey survey = find_grid(grid);
  const cluster::Layout& layout = survey.layout;
  if (layout.change) {
    if (layout.aborted || layout.change->target.file != target.file)
      refuse_on({"another change is in progress; wait for it, or stop it with --abort"});
    print_result("this file is already being applied\n");
    std::fflush(stdout);
    return options.dry_run ? 0 : await_applied(grid, layout);
  }
  const cluster::Change change = cluster::plan_change(layout, target);
  const std::vector<std::string> steps = steps_to(service, survey, change);
  if (steps.empty()) {
    print_result(fmt::format("nothing to change; the grid runs revision {}\n", layout.revision));
    return 0;
  }
  print_result(fmt::format("changes to {}, revision {}:\n", target.name, layout.revision));
  for (const std::string& step : steps) print_result("  " + base::on_one_line(step) + "\n");
  std::fflush(stdout);
  refuse_on(lockouts(grid, survey));
  refuse_on(cluster::objections(layout, change, survey.reports, options.delete_data));
  if (!survey.health().coordinator())
    refuse_on({survey.health().group_outage(layout.controller())});
  if (options.dry_run) return 0;
  if (!options.yes) confirm_steps();
  return await_applied(
      grid, submit_file(grid, layout, {target, layout.version, options.delete_data, new_token()}));
}

}  // namespace ovid::app
