#include "app/commands/config/check_command.hpp"

#include <string>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "agents/kinds/service_spec.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "replication/cluster/layout/placement.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/secrets.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {

void declare_check(CLI::App& check, CheckOptions& options) {
  add_text(check, "file", "FILE", options.file, "service file or JSON configuration").required();
  add(check, "--master-ports", "PORT,...", take_integers(options.master_ports, 1, 65535),
      "master ports on this host; report any box address that conflicts with them");
  add_text(check, "--key", "PATH", options.key, kKeyOptionHelp);
}

int run_check(const CheckOptions& options) {
  const auto result = read_configuration(options.file, options.kinds, options.master_ports);
  if (const auto* unusable = std::get_if<Unusable>(&result)) return unusable->exit_status;
  const auto& configuration = std::get<config::Configuration>(result);
  std::vector<std::string> warnings;
  // As a box and `ovid apply` do, this creates each agent, whose constructor may throw.
  if (configuration.is_service())
    warnings = cluster::placement_warnings(
        cluster::initial_layout(spec_of(configuration, options.kinds)), {});
  // These are not errors, because a secret or an address may exist only on the host that needs it.
  for (const std::string& each : start_warnings(configuration, {options.file, options.key}))
    warnings.push_back(each);
  for (const base::Finding& each : workers::program_warnings(options.kinds))
    warnings.push_back(each.text);
  for (const std::string& each : warnings)
    print_error(base::on_one_line(fmt::format("{}: warning: {}", options.file, each)) + "\n");
  print_result(fmt::format("{}: no errors; {}, {}\n", base::on_one_line(options.file),
                           base::counted(configuration.agents.size(), "agent"),
                           configuration.boxes.size() == 1
                               ? "1 box"
                               : fmt::format("{} boxes", configuration.boxes.size())));
  return 0;
}

}  // namespace ovid::app
