#pragma once
// `ovid deploy`: writes the files that run a service under systemd or Kubernetes.

#include <cstdint>
#include <string>

#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct DeployOptions {
  enum class Target : std::uint8_t { Systemd, Kubernetes };

  std::string file;
  Target target = Target::Systemd;
  std::string output{};  ///< empty: NAME-systemd or NAME-kubernetes
  std::string key{};
  std::string image = "localhost/ovid";
  int volume_gib = 8;
  AgentKinds kinds{};
};

void declare_deploy(CLI::App& deploy, DeployOptions& options);

/// Returns the exit status. Throws base::CannotStart, before it writes anything, if the service
/// could not run there.
int run_deploy(const DeployOptions& options);

}  // namespace ovid::app
