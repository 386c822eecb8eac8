#include "app/commands/deploy/systemd.hpp"

#include <chrono>

#include <fmt/format.h>

#include "os/invocation.hpp"
#include "server/security/credentials.hpp"

namespace ovid::app {
namespace {

constexpr const char* kInstallScript = R"sh(#!/bin/sh
# Installs box {1} of {0} and starts it, unless it is running. Needs root and the package ovid.
set -eu
cd "$(dirname "$0")"
install -d -m 755 /etc/ovid
install -d -m 750 -g ovid /etc/ovid/{0}-{1}
cp -Rf etc/. /etc/ovid/{0}-{1}
chown -R root:ovid /etc/ovid/{0}-{1}
chmod -R u=rwX,g=rX,o= /etc/ovid/{0}-{1}
{2}systemctl enable --now ovid@{0}-{1}.service
)sh";

constexpr const char* kDropInSteps = R"sh(# {2}
install -d -m 755 /etc/systemd/system/{0}.d
printf '[Service]\n{3}\n' >/etc/systemd/system/{0}.d/{1}.conf
)sh";

constexpr std::chrono::seconds kSystemdStopDefault{90};

constexpr const char* kExporterInstallScript = R"sh(#!/bin/sh
# Installs the Prometheus exporter of {0} and restarts it. Needs root and the package ovid.
set -eu
cd "$(dirname "$0")"
install -d -m 755 /etc/ovid
install -d -m 700 /etc/ovid/{1}
install -m 600 etc/* /etc/ovid/{1}
install -m 644 ovid-{1}.service /etc/systemd/system
systemctl daemon-reload
systemctl enable ovid-{1}.service
systemctl restart ovid-{1}.service
)sh";

constexpr const char* kExporterUnit = R"([Unit]
Description=Prometheus exporter of the Ovid service {0}
Documentation=man:ovid-metrics(1)
Wants=network-online.target
After=network-online.target
PartOf=ovid.target

[Service]
# Its own user cannot read the keys of a box on the same host.
DynamicUser=yes
{1}ExecStart=/usr/bin/ovid metrics %d/service.toml --key %d --listen 0.0.0.0:{2}
Restart=on-failure
RestartSec=1
CapabilityBoundingSet=
PrivateDevices=yes
ProtectHome=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
SystemCallErrorNumber=EPERM
SystemCallFilter=@system-service

[Install]
WantedBy=multi-user.target
)";

void add_exporter(DeployedFiles& files, const config::Configuration& service,
                  const Exporter& exporter) {
  const std::string instance = service.name + "-" + exporter.name;
  DeployedFiles etc{{"service.toml", service.text}};
  if (!exporter.key.empty()) etc[Exporter::kKeyFile] = exporter.key;
  std::string credentials;
  for (const auto& [name, contents] : etc) {
    files[fmt::format("{}/etc/{}", exporter.name, name)] = contents;
    credentials += fmt::format("LoadCredential={0}:/etc/ovid/{1}/{0}\n", name, instance);
  }
  files[exporter.name + "/install.sh"] =
      fmt::format(kExporterInstallScript, service.name, instance);
  files[fmt::format("{}/ovid-{}.service", exporter.name, instance)] =
      fmt::format(kExporterUnit, service.name, credentials, Exporter::kPort);
}

std::string drop_in_steps(const Deployment& deployment, const std::string& box) {
  const std::string unit = fmt::format("ovid@{}-{}.service", deployment.service.name, box);
  std::string steps;
  if (deployment.runs_node)
    steps += fmt::format(kDropInSteps, unit, "node", "Node.js compiles code at run time.",
                         "MemoryDenyWriteExecute=no");
  if (deployment.drain.count() > 0)
    steps += fmt::format(
        kDropInSteps, unit, "drain", "The box waits for running tasks before it stops.",
        fmt::format("TimeoutStopSec={}", (kSystemdStopDefault + deployment.drain).count()));
  return steps.empty() ? "" : steps + "systemctl daemon-reload\n";
}

}  // namespace

DeployedFiles systemd_files(const Deployment& deployment) {
  DeployedFiles files;
  for (const auto& [box, secrets] : deployment.secrets) {
    std::string steps;
    for (const std::string& path : deployment.executables)
      steps += fmt::format("chmod ug+x /etc/ovid/{}-{}/{}\n", deployment.service.name, box,
                           shell_word(path));
    steps += drop_in_steps(deployment, box);
    files[box + "/install.sh"] = fmt::format(kInstallScript, deployment.service.name, box, steps);
    files[box + "/etc/environment"] = fmt::format("BOX={}\n", box);
    files[box + "/etc/service.toml"] = deployment.service.text;
    for (const auto& [name, contents] : secrets.keys)
      files[fmt::format("{}/etc/{}/{}", box, key_directory(deployment.service, ""), name)] =
          contents;
    for (const auto& [path, contents] : secrets.passwords)
      files[fmt::format("{}/etc/{}", box, path)] = contents;
    for (const auto& [path, contents] : deployment.code)
      files[fmt::format("{}/etc/{}", box, path)] = contents;
  }
  if (deployment.exporter) add_exporter(files, deployment.service, *deployment.exporter);
  return files;
}

}  // namespace ovid::app
