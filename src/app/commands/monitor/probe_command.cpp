#include "app/commands/monitor/probe_command.hpp"

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "runtime/server/service/probe_socket.hpp"

namespace ovid::app {

void declare_probe(CLI::App& probe, ProbeOptions& options) {
  add_text(probe, "socket", "SOCKET", options.socket, "the box's --probe-socket").required();
  add_flag(probe, "--live", options.live, "check only that the box responds, not that it is ready");
}

int run_probe(const ProbeOptions& options) {
  const ProbeResult result = ask_probe_socket(options.socket);
  const bool passes = options.live ? result.live : result.obstacle.empty();
  const char* state = options.live ? "live" : "ready";
  print_result(passes ? fmt::format("{}\n", state)
                      : fmt::format("not {}: {}\n", state, base::on_one_line(result.obstacle)));
  return passes ? 0 : 1;
}

}  // namespace ovid::app
