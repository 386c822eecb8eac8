#include "app/commands/deploy/install_script.hpp"

#include <chrono>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/deploy/scripts.hpp"
#include "app/commands/deploy/setup_plan.hpp"
#include "platform/os/invocation.hpp"
#include "platform/os/releases.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kSystemdStopDefault{90};

constexpr const char* kDropInSteps = R"sh(# {1}
install -d -m 755 "/etc/systemd/system/$unit.d"
printf '[Service]\n{2}\n' >"/etc/systemd/system/$unit.d/{0}.conf"
)sh";

std::string drop_in_steps(const Deployment& deployment) {
  std::string steps;
  if (deployment.runs_own_code)
    steps += fmt::format(kDropInSteps, "code",
                         "Node.js and cffi generate code, and libraries keep the owners of files.",
                         "MemoryDenyWriteExecute=no\\nSystemCallFilter=@chown @pkey");
  if (deployment.drain.count() > 0)
    steps += fmt::format(
        kDropInSteps, "drain", "The box waits for running tasks before it stops.",
        fmt::format("TimeoutStopSec={}", (kSystemdStopDefault + deployment.drain).count()));
  return steps.empty() ? "" : steps + "systemctl daemon-reload\n";
}

/// The script names its files, because `scp -r` leaves those of an earlier copy among them. No
/// program takes such a path for an option.
std::string path_words(const std::set<std::string>& paths) {
  std::string words;
  for (const std::string& path : paths)
    words += (words.empty() ? "\\\n    " : " \\\n    ") + shell_word("./" + path);
  return words;
}

std::string path_words(const DeployedFiles& files) {
  std::set<std::string> paths;
  for (const auto& [path, contents] : files) paths.insert(path);
  return path_words(paths);
}

}  // namespace

std::string install_script(const Deployment& deployment, const std::string& box,
                           const DeployedFiles& settings) {
  const config::Configuration& service = deployment.service;
  const SetupPlan setup = plan_setup(service.deploy.setup, deployment.code);
  return fill_in(kInstallScript,
                 {{"NAME", service.name},
                  {"BOX", box},
                  {"RELEASES", std::string(kReleasesDirectory)},
                  {"CURRENT", std::string(kCurrentRelease)},
                  {"SETUP", shell_word(service.deploy.setup)},
                  {"INSTALL", shell_word(setup.install)},
                  {"REST", shell_word(setup.rest)},
                  {"INTERPRETERS", shell_word(fmt::to_string(fmt::join(setup.interpreters, " ")))},
                  {"INPUTS", path_words(setup.inputs)},
                  {"OUTPUTS", path_words(setup.outputs)},
                  {"SECRETS", fmt::to_string(fmt::join(service.secrets, " "))},
                  {"SETTINGS", path_words(settings)},
                  {"CODE", path_words(deployment.code)},
                  {"EXECUTABLES", path_words(deployment.executables)},
                  {"DROP_INS", drop_in_steps(deployment)}});
}

}  // namespace ovid::app
