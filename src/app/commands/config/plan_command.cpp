#include "app/commands/config/plan_command.hpp"

#include <variant>

#include "cluster/layout/planner.hpp"
#include <fmt/format.h>

#include "app/cli/arguments.hpp"
#include "app/cli/results.hpp"
#include "app/commands/config/graphviz.hpp"
#include "app/os/files.hpp"
#include "app/runtime/configuration_file.hpp"
#include "app/runtime/service_spec.hpp"
#include "core/base/shown.hpp"
#include "wiring/config/picture.hpp"
#include "wiring/config/table.hpp"
#include "wiring/service/plan.hpp"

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
    print_result(config::table_of(configuration));
    picture = laid_out(config::dot_of(configuration));
    write_file(options.output, picture ? *picture : config::svg_of(configuration));
  }
  print_result(fmt::format("\n{}: diagram written{}\n", base::on_one_line(options.output),
                           picture ? ", laid out by Graphviz" : ""));
  return 0;
}

}  // namespace ovid::app
