#include "app/commands/deploy/rollout.hpp"

#include <cstdint>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "app/commands/deploy/kubernetes.hpp"
#include "app/commands/deploy/scripts.hpp"
#include "core/base/text_hash.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

/// Returns the values that both scripts have. `identity` stands for whatever the release has
/// besides its file and its code.
ScriptValues rollout_settings(const Deployment& deployment, const Workstation& workstation,
                              const char* access, const std::string& identity) {
  std::uint64_t release = base::text_hash(deployment.service.text, base::text_hash(identity));
  for (const auto& [path, contents] : deployment.code)
    release = base::text_hash(contents, base::text_hash(path, release));
  const std::filesystem::path file = workstation.service_file;
  // The script's copy has the name of the original, so that the commands in messages can be pasted.
  std::string name = file.filename();
  if (name.starts_with('-') || deployment.code.contains(name)) name = "service.toml";
  std::string boxes;
  for (const config::Box& box : deployment.service.boxes)
    boxes += (boxes.empty() ? "" : " ") + box.name;
  return {{"SERVICE", deployment.service.name},
          {"BOXES", boxes},
          {"PROGRAM", workstation.program},
          {"ACCESS", access},
          {"RELEASE", fmt::format("{:016x}", release)},
          {"PROJECT", shell_word(file.parent_path().string())},
          {"SECRETS", fmt::to_string(fmt::join(deployment.service.secrets, " "))},
          {"FILE", shell_word(name)},
          {"KEYS", shell_word(workstation.keys)}};
}

}  // namespace

DeployedFiles systemd_rollout(const Deployment& deployment, const Workstation& workstation) {
  std::string hosts;
  for (const config::Box& box : deployment.service.boxes)
    hosts += fmt::format("\n  ({}) echo {} ;;", shell_word(box.name), shell_word(box.host));
  const auto as_root = [](std::string_view script) {
    return shell_word("sudo sh -c " + shell_word(std::string(script)) + " sh");
  };
  const char* const access = "ROLLOUT_SSH      the command that reaches a host (default: ssh)";
  ScriptValues values = rollout_settings(deployment, workstation, access, "");
  values.insert({{"HOST_CASES", "case $1 in" + hosts + "\n  esac"},
                 {"CHECK", as_root(kCheckSecretsScript)},
                 {"LISTING", as_root(std::string(kListFilesScript) + "list_files \"$@\"")}});
  return {{"rollout.sh", fill_in(kSystemdRolloutScript, values)}};
}

DeployedFiles kubernetes_rollout(const Deployment& deployment, const Workstation& workstation,
                                 const std::string& image, const DeployedFiles& manifests) {
  DeployedFiles code = deployment.code;
  code["service.toml"] = deployment.service.text;
  DeployedFiles files;
  std::string paths;
  for (const auto& [path, contents] : code) {
    files["code/" + path] = contents;
    paths += " \\\n    " + shell_word(path);
  }
  const char* const access = "ROLLOUT_KUBECTL  the command for the cluster (default: kubectl)";
  ScriptValues values = rollout_settings(deployment, workstation, access, image);
  values.insert({{"IMAGE", nlohmann::json(image).dump()},
                 {"CODE", paths},
                 {"APPLY", apply_command(manifests)}});
  files["rollout.sh"] = fill_in(kKubernetesRolloutScript, values);
  return files;
}

}  // namespace ovid::app
