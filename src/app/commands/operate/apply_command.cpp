#include "app/commands/operate/apply_command.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/kinds/service_spec.hpp"
#include "app/commands/operate/file_differences.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/data_mismatch.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/now.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/placement.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/upgrade.hpp"
#include "replication/config/registry.hpp"
#include "replication/config/topology.hpp"
#include "runtime/operator/capacities.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/secrets.hpp"
#include "runtime/server/service/gateway_settings.hpp"
#include "runtime/server/service/grid_client.hpp"
#include "runtime/server/service/service_files.hpp"
#include "runtime/workers/supervision/lifecycle.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

/// A gateway may need a few attempts, while its port is released or its host name is resolved.
constexpr std::chrono::seconds kGatewayOpenTimeout{4};

std::vector<std::string> steps_to(const config::Configuration& target, const Survey& survey,
                                  const cluster::Change& change) {
  const cluster::Layout& layout = survey.layout;
  std::vector<std::string> steps = cluster::describe(layout, change);
  if (survey.health().has_lost_controller()) steps.insert(steps.begin(), "rebuild the controller");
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

/// The added boxes that are waiting to be admitted, but would exit as soon as they are.
rpc::Errors outdated_boxes(const Survey& survey, const cluster::Change& change) {
  rpc::Errors objections;
  for (const auto& [box, reply] : survey.replies)
    for (const auto& [number, report] : reply.reports)
      if (report.box == box && change.added_boxes.contains(box) &&
          report.levels.max < survey.layout.level)
        objections.push_back(fmt::format(
            "box {}: {}", box,
            base::on_one_line(cluster::program_too_old(report.release, survey.layout.level))));
  return objections;
}

/// Throws if the grid would refuse the change: DataMismatch if the change would delete data.
void require_applicable(const Survey& survey, const cluster::Change& change, bool delete_data) {
  const rpc::Errors objections = apply_objections(survey, change, delete_data);
  try {
    refuse_on(objections);
  } catch (const base::CannotStart& refusal) {
    if (objections == apply_objections(survey, change, true)) throw;
    throw DataMismatch(refusal.what());
  }
}

/// Warns of each agent whose boxes run other code than this command has loaded.
void warn_of_other_code(const Survey& survey, const cluster::Spec& target,
                        const AgentKinds& kinds) {
  std::map<std::string, std::set<std::string>> boxes;  // by agent
  for (const auto& [group, plan] : survey.layout.groups) {
    const auto agent = target.agents.find(plan.agent);
    const auto running = survey.layout.spec.agents.find(plan.agent);
    if (agent == target.agents.end() || running == survey.layout.spec.agents.end() ||
        agent->second.type != running->second.type)
      continue;
    const AgentKind& kind = kind_of(kinds, agent->second.type);
    for (const auto& [number, report] : survey.reports)
      if (const auto* replica = cluster::status_of(survey.reports, number, group);
          replica && replica->epoch > 0 && kind.code_hash != 0 &&
          (replica->code.hash != kind.code_hash || replica->code.version != kind.version))
        boxes[plan.agent].insert(report.box);
  }
  for (const auto& [agent, names] : boxes)
    print_error(
        fmt::format("warning: the code of {} here differs from what runs on {} {}; `ovid apply` "
                    "does not change "
                    "code, so install it there and restart {}\n",
                    agent, names.size() == 1 ? "box" : "boxes", fmt::join(names, ", "),
                    names.size() == 1 ? "the box" : "the boxes"));
}

/// The coordinating box plans the change again, by the rules of its own release.
void warn_of_earlier_planner(const Survey& survey) {
  const auto box = survey.health().coordinator();
  if (!box || survey.reports.at(*box).levels.max >= agent::kPlacementLevel) return;
  print_error(
      fmt::format("warning: box {} coordinates the change with an earlier release, which may place "
                  "replicas and slots differently\n",
                  survey.layout.box_name(*box)));
}

bool has_starting_worker(const Survey& survey) {
  return std::ranges::any_of(survey.replies, [&](const auto& each) {
    return each.second.has_starting_worker && survey.layout.spec.boxes.contains(each.first);
  });
}

/// Throws if a box cannot put the applied file into effect.
void verify_boxes(GridClient& grid, Survey survey) {
  using Reply = rpc::Status::Reply;
  std::fflush(stdout);
  const base::Time deadline = net::now() + kGatewayOpenTimeout;
  bool has_announced_wait = false;
  while (!survey.collect(&Reply::problems).empty()) {
    if (net::now() >= deadline) {
      if (!has_starting_worker(survey) || net::now() >= deadline + workers::kWorkerStartTimeout)
        break;
      if (!std::exchange(has_announced_wait, true))
        print_error("waiting for the workers of a new or restarted box to start\n");
    }
    std::this_thread::sleep_for(kGridPollInterval);
    survey = grid.survey(kStatusTimeout);
  }
  for (const std::string& warning : survey.collect(&Reply::warnings))
    print_error(fmt::format("warning: {}\n", warning));
  if (const rpc::Errors problems = survey.collect(&Reply::problems); !problems.empty())
    throw base::CannotStart(
        fmt::format("the file is not in effect everywhere; these boxes keep trying:\n  {}",
                    fmt::join(problems, "\n  ")));
}

cluster::Layout abort_and_wait(GridClient& grid, const cluster::Layout& running) {
  const auto start = [&](OperatorSession& session, const OnSurvey& done) {
    abort_change(session, running, done);
  };
  return grid.await<Survey>(start).layout;
}

int report_applied(GridClient& grid, const Survey& survey) {
  if (survey.layout.aborted) throw base::CannotStart("the change was aborted");
  print_result(fmt::format("applied revision {}\n", survey.layout.revision));
  verify_boxes(grid, survey);
  return 0;
}

void advise_rebalancing(const cluster::Layout& layout, const cluster::Change& change,
                        const OperatorOptions& options) {
  if (change.rebalances) return;
  if (const std::string advice = cluster::rebalancing_advice(layout, change); !advice.empty())
    print_result(fmt::format("note: {}\n", with_complete_commands(advice, options)));
}

int follow_running_change(GridClient& grid, const Survey& survey, const OperatorOptions& options) {
  if (options.rebalance && survey.layout.change && !survey.layout.change->rebalances)
    refuse_on({kChangeInProgress});
  print_result("this file is already being applied\n");
  std::fflush(stdout);
  if (const std::string why = survey.health().impasse(); options.dry_run && !why.empty())
    throw base::CannotStart(why);
  const auto follow = [&](OperatorSession& session, const OnSurvey& done) {
    follow_change(session, survey.layout, done);
  };
  return options.dry_run ? 0 : report_applied(grid, grid.await<Survey>(follow));
}

int abort_running_change(const OperatorOptions& options) {
  GridClient grid(options.file, options.key, ProgressLog());
  const cluster::Layout running = grid.await<Survey>(find_grid).layout;
  if (!running.change) throw base::CannotStart("no change is in progress");
  const cluster::Layout ended = abort_and_wait(grid, running);
  if (!ended.aborted) throw base::CannotStart("the change completed before it could be aborted");
  const auto was_discarded = [&](const auto& group) {
    return group.second.restored && !ended.groups.contains(group.first);
  };
  if (running.is_upgrading())
    print_result(fmt::format("aborted the upgrade; the grid stays at level {}\n", ended.level));
  else if (running.change->has_file || running.aborted)
    print_result("aborted; completed steps remain in effect until the next `ovid apply`\n");
  else if (std::ranges::any_of(running.groups, was_discarded))
    print_result("aborted the restore; the previous data is kept\n");
  else
    print_result("the restore had already replaced the data; only its resharding was aborted\n");
  return 0;
}

}  // namespace

int run_apply(const OperatorOptions& options) {
  if (options.abort) return abort_running_change(options);
  const auto file = read_configuration(options.file, options.kinds);
  if (const auto* unusable = std::get_if<Unusable>(&file)) return unusable->exit_status;
  const auto& service = std::get<config::Configuration>(file);
  GridClient grid(options.file, options.key, ProgressLog());
  refuse_on(security_objections(service, options.file));
  // The boxes read their own copies of the secrets, so those of this host prove nothing.
  if (options.dry_run)
    for (const std::string& warning : gateway_warnings(service, {options.file, options.key}))
      print_error(fmt::format("warning: {}\n", base::on_one_line(warning)));
  for (const base::Finding& each : workers::program_warnings(options.kinds))
    print_error(fmt::format("warning: {}\n", each.text));
  cluster::Spec target = spec_of(service, options.kinds);
  Survey survey = grid.await<Survey>(find_grid);
  warn_of_other_code(survey, target, options.kinds);
  // The box that leads the controller asks the same of its own program.
  if (const std::string why = file_objection(parse_applied({target.file}), survey.layout.level);
      options.dry_run && !why.empty())
    refuse_on({why});
  if (start_of_apply(survey, target) == ApplyStart::Rebuild) {
    refuse_on(cluster::rebuild_objections(survey.layout, survey.reports));
    print_result("first, rebuild the controller, which aborts the running change\n");
    std::fflush(stdout);
    if (options.dry_run) return 0;
    if (!options.yes) require_confirmation("Apply these steps?");
    abort_and_wait(grid, survey.layout);
    survey = grid.await<Survey>(find_grid);
  }
  const cluster::Layout& layout = survey.layout;
  if (start_of_apply(survey, target) != ApplyStart::Plan)
    return follow_running_change(grid, survey, options);
  // A rebalancing orders its moves also by the hosts of the boxes that the file removes.
  if (options.rebalance) target.hosts.merge(with_hosts(layout).spec.hosts);
  const cluster::Change change = cluster::plan_change(layout, target, options.rebalance);
  const std::vector<std::string> steps = steps_to(service, survey, change);
  if (steps.empty()) {
    print_result(fmt::format("nothing to change; the grid runs revision {}\n", layout.revision));
    advise_rebalancing(layout, change, options);
    if (!options.dry_run) verify_boxes(grid, survey);
    return 0;
  }
  print_result(fmt::format("changes to {}, revision {}:\n", target.name, layout.revision));
  for (const std::string& step : steps) print_result("  " + base::on_one_line(step) + "\n");
  advise_rebalancing(layout, change, options);
  std::fflush(stdout);
  for (const std::string& warning : exceeded_capacities(survey.health(), change))
    print_error(fmt::format("warning: {}\n", warning));
  for (const std::string& warning : cluster::placement_warnings(
           {.spec = change.target, .groups = change.goals, .level = layout.level}, {}))
    print_error(fmt::format("warning: {}\n", with_complete_commands(warning, options)));
  warn_of_earlier_planner(survey);
  refuse_on(lockouts(grid, survey));
  refuse_on(outdated_boxes(survey, change));
  require_applicable(survey, change, options.delete_data);
  if (options.dry_run) return 0;
  if (!options.yes) require_confirmation("Apply these steps?");
  const auto apply = [&](OperatorSession& session, const OnSurvey& done) {
    apply_file(session, layout, target, options.delete_data, done, options.rebalance);
  };
  return report_applied(grid, grid.await<Survey>(apply));
}

}  // namespace ovid::app
