#include "app/commands/explore/explore_command.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "app/commands/explore/exploration.hpp"
#include "app/commands/explore/explore_replay.hpp"
#include "app/commands/explore/explore_serve.hpp"
#include "app/commands/explore/previous_release.hpp"
#include "app/commands/sim/seed_runs.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/record/format.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "verify/maelstrom/exec_kind.hpp"

namespace ovid::app {
namespace {

int refuse_exploration(const std::string& why) {
  print_error(fmt::format("ovid: {}\n", base::on_one_line(why)));
  return 2;
}

/// Returns why the options cannot be combined, or null if they can.
const char* conflict_in(const ExploreOptions& options) {
  if (options.exhaustive && (options.walks >= 0 || !options.replay.empty()))
    return "--exhaustive excludes --walks and --replay";
  if (options.vary && (options.exhaustive || options.walks == 0 || options.default_workload))
    return "--vary varies a story in the random walks, so it excludes --exhaustive, --walks 0 and "
           "--default-workload";
  if (options.serve && options.exhaustive) return "--exhaustive excludes --serve";
  if (options.serve && options.json) return "--json excludes --serve";
  if (!options.serve && options.port != 0) return "--port needs --serve";
  return nullptr;
}

/// Leaves only the applications in the service, since other agents cannot exchange messages with
/// them. Throws base::CannotStart.
explore::Releases prepare_upgrade(config::Configuration& service, const ExploreOptions& options) {
  std::erase_if(service.agents, [&](const auto& each) {
    return kind_of(options.kinds, each.second).application == nullptr;
  });
  if (service.agents.empty()) throw base::CannotStart(options.file + " has no application");
  return load_previous_release(service, options.kinds, options.upgrade_from);
}

/// `saved` is the schedule to replay, if there is one.
void configure(explore::Model& model, const ExploreOptions& options, const std::string& saved) {
  set_replaying(model, !options.replay.empty());
  model.varies = options.vary;
  // A saved schedule may come from a search with --vary.
  if (model.varies || model.is_replay) model.add_second_callers();
  model.reduces = !options.unreduced;
  model.attempts = options.attempts > 0 ? static_cast<std::uint32_t>(options.attempts)
                                        : explore::attempts_in(saved).value_or(model.attempts);
  if (model.is_replay) model.preemptions = explore::preemptions_in(saved);
  if (options.preemptions >= 0) model.preemptions = static_cast<std::uint32_t>(options.preemptions);
  if (options.fuel > 0) model.fuel = static_cast<std::uint64_t>(options.fuel);
  model.orders_timers = options.ordered_timers || explore::orders_timers(saved);
}

}  // namespace

int run_explore(ExploreOptions options) {
  if (const auto wrong = choose_walks(options)) return refuse_exploration(*wrong);
  const auto seed =
      base::read_integer<std::uint64_t>(options.seed, 0, std::numeric_limits<std::uint64_t>::max());
  if (!seed) return refuse_exploration("--seed " + options.seed + " is not a number of 64 bits");
  if (const char* const conflict = conflict_in(options)) return refuse_exploration(conflict);
  auto file = read_offline(options.file, options.kinds);
  auto* const service = std::get_if<config::Configuration>(&file);
  if (!service) return refuse_exploration(options.file + " cannot be used");
  if (!service->is_service() || service->agents.empty())
    return refuse_exploration(options.file + " is not a service file with agents; use ovid sim");
  if (maelstrom::has_programs(*service))
    return refuse_exploration(
        "exec: agents cannot be explored, because the state of a process can be neither compared "
        "nor restored; use ovid sim or ovid maelstrom test");
  std::string saved;
  if (!options.replay.empty())
    if (const std::string error = read_file(options.replay, saved, std::size_t{64} << 20);
        !error.empty())
      return refuse_exploration("--replay " + options.replay + ": " + error);
  if (record::is_recording(saved))
    return refuse_exploration(fmt::format(
        "--replay {} is a recording, not a schedule; `{} replay {}` says how to repeat it",
        options.replay, own_program(), shell_word(options.replay)));
  if (Workers::assignment().empty() && !options.json) print_error(single_seed_note(options.seeds));
  saved = as_utf8(saved);
  const sim::Delivery network = options.network.empty()        ? explore::network_of(saved)
                                : options.network == "ordered" ? sim::Delivery::Ordered
                                                               : sim::Delivery::Unreliable;
  explore::Releases previous;
  try {
    if (!options.upgrade_from.empty()) previous = prepare_upgrade(*service, options);
  } catch (const base::CannotStart& error) {
    return refuse_exploration(
        fmt::format("--upgrade-from {}: {}", options.upgrade_from, error.what()));
  }
  // The model runs the functions of stories, whose failures need the report.
  RunReport report(options.json, interpreter_of(options.kinds));
  explore::Model model(std::move(*service), options.kinds, network, options.callers, previous,
                       options.default_workload);
  if (model.has_only_applications() && (network != sim::Delivery::Ordered || options.restarts > 0 ||
                                        options.disconnects > 0 || options.crashes > 0))
    return refuse_exploration(
        "--network unreliable, --restarts, --disconnects and --crashes do not apply to an "
        "application, because its entities cannot observe those faults; ovid sim injects them");
  configure(model, options, saved);
  if (options.vary &&
      std::ranges::none_of(model.agents, [&](const auto& each) { return model.has_story(each); }))
    return refuse_exploration("--vary needs an application with a story, and " + options.file +
                              " has none");
  std::variant<explore::Schedule, std::string> parsed = explore::Schedule{*seed, {explore::Step()}};
  if (!options.replay.empty()) parsed = explore::parse_schedule(model, saved);
  if (const auto* error = std::get_if<std::string>(&parsed))
    return refuse_exploration("--replay " + options.replay + ": " + *error);
  const auto& schedule = std::get<explore::Schedule>(parsed);
  report.warn_of_programs(options.kinds);
  if (options.serve) return serve_exploration(options, model, schedule);
  const int status = options.replay.empty() ? run_exploration(options, model, *seed, report)
                                            : run_replay(options, model, schedule, report);
  for (const base::Finding& each : model.coverage.warnings) report.warn(each);
  return report.finish(status);
}

}  // namespace ovid::app
