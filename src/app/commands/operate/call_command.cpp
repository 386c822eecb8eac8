#include "app/commands/operate/call_command.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include "app/commands/operate/progress.hpp"
#include "cli/results.hpp"
#include "core/base/shown.hpp"
#include "server/service/call_client.hpp"

namespace ovid::app {

int run_call(const OperatorOptions& options) {
  constexpr int kExitOutcomeUnknown = 3;
  CallClient client(options.file, options.key, options.box);
  const auto [outcome, text] =
      client.call(options.agent, options.text, from_seconds(options.timeout_seconds));
  if (outcome == cluster::Outcome::Replied) {
    print_result((isatty(STDOUT_FILENO) != 0 ? base::printable_lines(text) : text) + "\n");
    return 0;
  }
  const bool unknown = outcome == cluster::Outcome::Unknown;
  print_error(fmt::format(
      "ovid: {}: {}\n",
      unknown ? "outcome unknown, the request may still take effect" : "request not executed",
      base::printable_lines(text)));
  return unknown ? kExitOutcomeUnknown : 1;
}

}  // namespace ovid::app
