#include "app/commands/deploy/systemd.hpp"

#include <fmt/format.h>

namespace ovid::app {
namespace {

constexpr const char* kInstallScript = R"sh(#!/bin/sh
# Installs box {1} of {0} and starts it, unless it is running. Needs root and the package ovid.
set -eu
cd "$(dirname "$0")"
install -d -m 755 /etc/ovid
install -d -m 750 -g ovid /etc/ovid/{0}-{1}
cp -R etc/. /etc/ovid/{0}-{1}
chown -R root:ovid /etc/ovid/{0}-{1}
chmod -R u=rwX,g=rX,o= /etc/ovid/{0}-{1}
systemctl enable --now ovid@{0}-{1}.service
)sh";

}  // namespace

DeployedFiles systemd_files(const Deployment& deployment) {
  DeployedFiles files;
  for (const auto& [box, secrets] : deployment.secrets) {
    files[box + "/install.sh"] = fmt::format(kInstallScript, deployment.service.name, box);
    files[box + "/etc/environment"] = fmt::format("BOX={}\n", box);
    files[box + "/etc/service.toml"] = deployment.service.text;
    for (const auto& [path, contents] : secrets)
      files[fmt::format("{}/etc/{}", box, path)] = contents;
  }
  return files;
}

}  // namespace ovid::app
