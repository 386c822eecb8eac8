#include "app/commands/operate/restore_command.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/host/replies.hpp"
#include "agents/entities/images.hpp"
#include "agents/kinds/service_spec.hpp"
#include "app/commands/operate/progress.hpp"
#include "app/commands/operate/restore_source.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/data_mismatch.hpp"
#include "platform/cli/results.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/operator/restore.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

/// Does in this process what the boxes would do with the data.
void rehearse_restore(const Backup& backup, const OperatorOptions& options) {
  require_target_type(backup, options);
  const auto file = read_configuration(options.file, options.kinds);
  const auto* service = std::get_if<config::Configuration>(&file);
  if (!service) throw base::CannotStart("cannot use " + options.file);
  const std::string prefix = "the agent cannot start from this source: ";
  const auto load = [&](const cluster::Image& image) { return backup.load(image); };
  const std::string failure =
      cluster::rehearse_start(spec_of(*service, options.kinds), options.agent, backup.images,
                              kind_finder(options.kinds), load);
  if (!failure.empty()) throw base::CannotStart(prefix + failure);
  if (const auto application = target_application(backup.header.type, options)) {
    const entities::DecodingReport report =
        entities::decode_images(backup.images, *application, load);
    for (const std::string& warning : report.warnings) print_error("warning: " + warning + "\n");
    if (!report.objection.empty()) throw DataMismatch(prefix + report.objection);
  }
}

/// Reads the source of each agent, and in a dry run starts the agent from it.
RestoreOrder read_sources(const OperatorOptions& options) {
  RestoreOrder order{.delete_data = options.delete_data};
  const bool has_several = options.restored.size() > 1;
  OperatorOptions one = options;
  for (const AgentSources& each : options.restored) {
    one.agent = each.agent;
    one.sources = each.paths;
    if (has_several) print_error(fmt::format("{}:\n", base::on_one_line(each.agent)));
    const Backup backup = read_restore_source(one);
    one.skipped_calls.clear();  // they are calls of the first agent
    if (options.dry_run) {
      rehearse_restore(backup, one);
      print_result(fmt::format("{}{}: {} in {}\n", has_several ? each.agent + ": " : "",
                               backup.is_salvaged ? "salvaged" : "the source is intact",
                               format_size(backup.bytes()),
                               base::counted(backup.images.size(), "shard")));
    }
    order.agents.push_back({each.agent, backup.header.type, backup.images,
                            std::bind_front(&Backup::load, backup), backup.bytes()});
  }
  return order;
}

/// A dry run also verifies backups away from their grid, and of agents that keep their data. So it
/// needs neither a grid nor --delete-data to succeed.
void rehearse_with_grid(RestoreOrder order, const OperatorOptions& options) {
  std::fflush(stdout);
  Survey survey;
  try {
    GridClient grid(options.file, options.key);
    survey = grid.survey();
    if (survey.layout.grid == 0) throw base::CannotStart(survey.obstacle());
    survey = grid.await<Survey>(find_grid);
  } catch (const base::CannotStart& error) {
    return print_error(fmt::format("the grid was not checked: {}\n", error.what()));
  }
  const std::string as_given = foreseen_refusal(survey, order);
  order.delete_data = true;
  if (const std::string why = foreseen_refusal(survey, order); !why.empty()) refuse_on({why});
  if (!as_given.empty())
    print_error(fmt::format("warning: the restore would be refused: {}\n", as_given));
}

OperatorOptions restoring(const std::string& agent, OperatorOptions options) {
  options.agent = agent;
  return options;
}

void preserve_replies_of(RestoredAgent& application) {
  const base::Duration now = std::chrono::system_clock::now().time_since_epoch();
  application.load = [load = std::move(application.load), now](const auto&... arguments) {
    cluster::Image image = load(arguments...);
    entities::preserve_replies(image, now);
    return image;
  };
}

bool has_run_scripts(const std::vector<cluster::Image>& images) {
  return std::ranges::any_of(images, [](const cluster::Image& each) {
    return each.level > cluster::kFirstLevel && !each.scripts_off;
  });
}

}  // namespace

int run_restore(const OperatorOptions& options) {
  RestoreOrder order = read_sources(options);
  if (options.dry_run) {
    if (!options.offline) rehearse_with_grid(std::move(order), options);
    return 0;
  }
  std::string summary;
  std::vector<std::string> applications;
  std::vector<std::string> had_scripts;
  for (RestoredAgent& each : order.agents) {
    summary += fmt::format("restored {}: {}\n", each.agent, format_size(each.bytes));
    if (target_application(each.type, restoring(each.agent, options))) {
      applications.push_back(each.agent);
      preserve_replies_of(each);
      summary += with_complete_commands(
          fmt::format("{0} is paused; inspect it, and then run `ovid resume FILE {0}`\n",
                      each.agent),
          options);
    } else if (has_run_scripts(each.images)) {
      had_scripts.push_back(each.agent);
    }
  }
  GridClient grid(options.file, options.key, ProgressLog());
  const bool resharded = grid.await<bool>(
      [&](OperatorSession& session, auto done) { restore(session, std::move(order), done); });
  if (!resharded)
    print_error(
        "warning: the data was replaced, but its resharding was aborted; `ovid apply` completes "
        "it\n");
  const Survey survey =
      applications.empty() && had_scripts.empty() ? Survey() : grid.survey(kStatusTimeout);
  if (!counts_age_of_images(survey))
    for (const std::string& agent : applications)
      print_error(
          fmt::format("warning: the timers of {} are late by the age of the source, because a box "
                      "runs an earlier release\n",
                      agent));
  for (const std::string& agent : had_scripts)
    if (survey.layout.scripts_off.contains(agent))
      print_error(fmt::format(
          "warning: the source ran scripts, but {} refuses them, because it was created on a box "
          "that cannot run Lua\n",
          agent));
  print_result(summary);
  return 0;
}

}  // namespace ovid::app
