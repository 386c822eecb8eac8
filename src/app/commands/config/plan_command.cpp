#include "app/commands/config/plan_command.hpp"

#include <variant>

#include <fmt/format.h>

#include "agents/kinds/service_spec.hpp"
#include "agents/legacy_json/interface.hpp"
#include "app/commands/config/graphviz.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/config/service/plan.hpp"
#include "runtime/server/options/configuration_file.hpp"

namespace ovid::app {

void declare_plan(CLI::App& plan, PlanOptions& options) {
  add_text(plan, "file", "FILE", options.file, "service file or JSON configuration").required();
  add_text(plan, "-o,--output", "FILE", options.output, "output file for the SVG diagram");
}

int run_plan(const PlanOptions& options) {
  const auto result = read_offline(options.file, options.kinds);
  if (const auto* unusable = std::get_if<Unusable>(&result)) return unusable->exit_status;
  const auto& configuration = std::get<config::Configuration>(result);
  std::optional<std::string> picture;  // by Graphviz
  if (configuration.is_service()) {
    const cluster::Layout layout = cluster::initial_layout(spec_of(configuration, options.kinds));
    print_result(config::table_of(configuration, layout));
    write_file(options.output, config::svg_of(configuration, layout));
  } else {
    const compat::Plan plan = compat::plan_of(configuration);
    print_result(plan.table);
    picture = laid_out(plan.dot);
    write_file(options.output, picture.value_or(plan.svg));
  }
  print_result(fmt::format("\n{}: diagram written{}\n", base::on_one_line(options.output),
                           picture ? ", laid out by Graphviz" : ""));
  return 0;
}

}  // namespace ovid::app
