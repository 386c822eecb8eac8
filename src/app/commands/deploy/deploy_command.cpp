#include "app/commands/deploy/deploy_command.hpp"

#include <filesystem>
#include <system_error>
#include <variant>

#include <fmt/format.h>
#include <sys/stat.h>

#include "app/cli/arguments.hpp"
#include "app/cli/results.hpp"
#include "app/commands/deploy/kubernetes.hpp"
#include "app/commands/deploy/systemd.hpp"
#include "app/os/files.hpp"
#include "app/runtime/configuration_file.hpp"
#include "app/security/certificate.hpp"
#include "app/security/credentials.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

/// The password keeps its relative path, which `ovid apply` will send to the boxes again.
void add_password(DeployedFiles& secrets, const config::Gateway& gateway, const std::string& file) {
  const auto path = std::filesystem::path(gateway.password_file).lexically_normal();
  if (path.is_absolute() || gateway.password_file.find("..") != std::string::npos ||
      *path.begin() == "environment" || *path.begin() == "service.toml")
    throw base::CannotStart(fmt::format(
        "cannot deploy password_file {} of gateway {}; expected a relative path without \"..\", "
        "other than environment and service.toml",
        gateway.password_file, gateway.name));
  const std::string source = std::filesystem::path(file).parent_path() / path;
  std::string password;
  if (const std::string error = read_file(source, password, 1 << 20); !error.empty())
    throw base::CannotStart(fmt::format("cannot read {}: {}", source, error));
  secrets[path] = password;
}

Deployment deployment_of(const config::Configuration& service, const DeployOptions& options) {
  Deployment deployment{service};
  for (const config::Box& box : service.boxes) {
    DeployedFiles& secrets = deployment.secrets[box.name];
    if (const auto keys = box_key(service, box.name, {options.file, options.key}))
      secrets[deployed_key_path(service, box.name)] = secret_certificate(*keys);
    for (const config::Gateway& gateway : service.gateways)
      if (gateway.listen.contains(box.name) && !gateway.password_file.empty())
        add_password(secrets, gateway, options.file);
  }
  return deployment;
}

config::Configuration in_pods(const config::Configuration& service) {
  const ParsedFile parsed = parse_service(with_pod_addresses(service));
  if (const auto* mistakes = std::get_if<std::vector<config::Mistake>>(&parsed))
    throw base::CannotStart("the service cannot run in pods: " + mistakes->front().what);
  return std::get<config::Configuration>(parsed);
}

void write_deployed(const DeployedFiles& files, const std::filesystem::path& directory,
                    const std::string& source) {
  std::error_code error;
  for (const auto& [name, contents] : files)
    if (std::filesystem::equivalent(directory / name, source, error))
      throw base::CannotStart(
          fmt::format("the output would overwrite {}; choose another -o", source));
  umask(S_IRWXG | S_IRWXO);
  for (const auto& [name, contents] : files) {
    const std::string parent = (directory / name).parent_path();
    std::filesystem::create_directories(parent, error);
    if (error)
      throw base::CannotStart(fmt::format("cannot create {}: {}", parent, error.message()));
    replace_with_mode(directory / name, contents, kOwnerOnly);
    print_result(base::on_one_line((directory / name).string()) + "\n");
  }
}

void print_caveats(const config::Configuration& service, bool kubernetes) {
  for (const auto& [id, agent] : service.agents)
    if (agent.type.starts_with("python:"))
      print_error(
          fmt::format("warning: agent {} needs the `ovid` of the Python wheel, and its "
                      "module next to the deployed service file\n",
                      agent.name));
  for (const config::Gateway& gateway : service.gateways)
    if (kubernetes && !is_exposed(gateway))
      print_error(fmt::format("warning: gateway {} listens on loopback, so it gets no Service\n",
                              gateway.name));
}

}  // namespace

void declare_deploy(CLI::App& deploy, DeployOptions& options) {
  using Target = DeployOptions::Target;
  add_text(deploy, "file", "FILE", options.file, "service file").required();
  add(deploy, "--to", "systemd|kubernetes",
      take_choice(options.target,
                  {{"systemd", Target::Systemd}, {"kubernetes", Target::Kubernetes}}),
      "what will run the boxes")
      .required();
  add_text(deploy, "-o,--output", "DIR", options.output,
           "output directory; default: NAME-systemd or NAME-kubernetes");
  add_text(
      deploy, "--key", "DIR", options.key,
      "directory of the secret keys (or OVID_KEY); default: NAME.keys next to the service file");
  add_text(deploy, "--image", "IMAGE", options.image, "container image, for Kubernetes");
  add_integer(deploy, "--volume-gib", options.volume_gib, 1, 65536,
              "size of each volume, for Kubernetes");
}

int run_deploy(const DeployOptions& options) {
  const auto result = read_configuration(options.file, options.kinds);
  if (const auto* unusable = std::get_if<Unusable>(&result)) return unusable->exit_status;
  const auto& service = std::get<config::Configuration>(result);
  if (!service.is_service())
    throw base::CannotStart(options.file + " is a JSON configuration; expected a service file");
  const bool kubernetes = options.target == DeployOptions::Target::Kubernetes;
  const DeployedFiles files = kubernetes
                                  ? kubernetes_files(deployment_of(in_pods(service), options),
                                                     options.image, options.volume_gib)
                                  : systemd_files(deployment_of(service, options));
  const std::string directory = options.output.empty()
                                    ? service.name + (kubernetes ? "-kubernetes" : "-systemd")
                                    : options.output;
  write_deployed(files, directory, options.file);
  print_caveats(service, kubernetes);
  const std::string shown = base::on_one_line(directory);
  print_result(
      kubernetes
          ? fmt::format("\nNext: kubectl apply -f {}\n", shown)
          : fmt::format(
                "\nNext: copy {}/BOX to each box's host, and run `sudo sh BOX/install.sh` there\n",
                shown));
  return 0;
}

}  // namespace ovid::app
