#include "app/commands/status/status_options.hpp"

#include "app/commands/status/rollout_status.hpp"
#include "app/commands/status/status_command.hpp"

namespace ovid::app {
namespace {

std::string status_usage_error(const OperatorOptions& options) {
  if (options.probe != ProbeKind::None && options.box.empty()) return "--probe requires --box";
  if (options.json && !options.box.empty()) return "--json and --box are mutually exclusive";
  if (options.serve && (options.json || options.wait_seconds > 0 || !options.box.empty()))
    return "--serve excludes --json, --wait and --box";
  if (!options.serve && options.port != 0) return "--port needs --serve";
  return rollout_usage_error(options);
}

}  // namespace

void declare_status(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_status);
  options.usage_error = status_usage_error;
  add_flag(command, "--json", options.json, "print one JSON object");
  add_real(command, "--wait", options.wait_seconds, 0, kOperatorSecondsMax,
           "seconds to wait for a healthy result");
  add_text(command, "--box", "BOX", options.box, "probe only this box");
  add(command, "--probe", "live|ready",
      take_choice(options.probe, {{"live", ProbeKind::Live}, {"ready", ProbeKind::Ready}}),
      "with --box; live: the box responds; ready: its replicas vote and have leaders")
      .shown_default("ready");
  add_flag(command, "--serve", options.serve, "serve a live, read-only page for a browser");
  add_integer(command, "--port", options.port, 0, 65535, "port of --serve, on 127.0.0.1")
      .shown_default("any free one");
  add_text(command, "--baseline", "FILE", options.baseline,
           "an earlier output of --json; fail only for problems that are new since then");
  add_real(command, "--settle", options.settle_seconds, 0, kOperatorSecondsMax,
           "with --baseline: seconds for which no new problem may appear");
  add(command, "--rollout", "plan|baseline|watch|report|credentials",
      take_choice(options.rollout, {{"plan", RolloutQuery::Plan},
                                    {"baseline", RolloutQuery::Record},
                                    {"watch", RolloutQuery::Watch},
                                    {"report", RolloutQuery::Report},
                                    {"credentials", RolloutQuery::Credentials}}),
      "for rollout.sh: compare the grid with the file and its code");
  add_texts(command, "--restarted", "BOX", options.restarted,
            "with --rollout watch: these boxes must run that code, and have caught up");
  add_text(command, "--stopping", "BOX", options.stopping,
           "with --rollout watch: no majority may depend on this box");
}

}  // namespace ovid::app
