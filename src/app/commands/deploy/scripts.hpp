#pragma once

// The shell scripts that `ovid deploy` writes. The build embeds them from the directory `scripts`.

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ovid::app {

extern const std::string_view kInstallScript;
extern const std::string_view kExporterInstallScript;
extern const std::string_view kSystemdRolloutScript;
extern const std::string_view kKubernetesRolloutScript;
/// This script runs on a host. It gets the host's name, the directory of its box, and the names of
/// the secrets, and exits with 3 if one of them is missing or empty.
extern const std::string_view kCheckSecretsScript;
/// This script defines the function list_files, which a rollout also runs on the hosts.
extern const std::string_view kListFilesScript;

using ScriptValues = std::map<std::string, std::string, std::less<>>;
/// Replaces each @NAME@ in the script with the value of NAME. The values are not searched, so a
/// user's text stays as it is.
std::string fill_in(std::string_view script, const ScriptValues& values);

}  // namespace ovid::app
