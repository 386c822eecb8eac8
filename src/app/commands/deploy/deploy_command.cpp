#include "app/commands/deploy/deploy_command.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <system_error>
#include <variant>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/kinds/drain_time.hpp"
#include "agents/kinds/service_spec.hpp"
#include "app/commands/deploy/deployment.hpp"
#include "app/commands/deploy/kubernetes.hpp"
#include "app/commands/deploy/project_files.hpp"
#include "app/commands/deploy/rollout.hpp"
#include "app/commands/deploy/systemd.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "platform/zeromq/resolver.hpp"
#include "runtime/gateways/tls.hpp"
#include "runtime/operator/capacities.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/certificate.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/gateway_files.hpp"
#include "runtime/server/security/password_file.hpp"
#include "runtime/server/service/service_files.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

using Warnings = std::set<std::string>;

/// This file has the paths that were written below its directory, each followed by a null byte.
constexpr const char* kDeployedRecord = ".deployed";

/// Deletes what the previous run has written for this box, unless it is among the files, and
/// records these. Returns the other files in the box's `etc`.
std::set<std::string> renew_record(const DeployedFiles& files,
                                   const std::filesystem::path& directory,
                                   const std::filesystem::path& box) {
  std::ifstream previous(directory / box / kDeployedRecord);
  for (std::string name; std::getline(previous, name, '\0');) {
    std::filesystem::path path = name;
    if (files.contains(box / path) || path.is_absolute() || std::ranges::count(path, "..") > 0)
      continue;
    unlink((directory / box / path).c_str());
    do path = path.parent_path();
    while (!path.empty() && rmdir((directory / box / path).c_str()) == 0);
  }
  const std::string prefix = box / "";
  std::string record;
  for (const auto& [name, contents] : files)
    if (name.starts_with(prefix)) record += name.substr(prefix.size()) + '\0';
  make_private_directory(directory / box);
  replace_with_mode(directory / box / kDeployedRecord, record, kOwnerOnly);
  std::set<std::string> others;
  std::error_code error;
  std::error_code ignored;
  for (std::filesystem::recursive_directory_iterator each(directory / box / "etc", error);
       !error && each != end(each); each.increment(error))
    if (!each->is_directory(ignored) && !files.contains(each->path().lexically_relative(directory)))
      others.insert(each->path());
  return others;
}

/// Writes and prints the files. Each directory with an install.sh gets a record of them, so that a
/// later call can delete those that are no longer deployed. Throws base::CannotStart, before it
/// writes anything if that would overwrite the service file `source`.
void write_deployed(const DeployedFiles& files, const std::filesystem::path& directory,
                    const std::string& source, Warnings& warnings) {
  std::error_code error;
  for (const auto& [name, contents] : files)
    if (std::filesystem::equivalent(directory / name, source, error))
      throw base::CannotStart(
          fmt::format("the output would overwrite {}; choose another -o", source));
  std::set<std::string> others;
  for (const auto& [name, contents] : files)
    if (const std::filesystem::path box = *std::filesystem::path(name).begin();
        name == (box / "install.sh").string())
      others.merge(renew_record(files, directory, box));
  if (!others.empty())
    warnings.insert("install.sh ignores these files, which are not part of this release: " +
                    brief_list(others));
  for (const auto& [name, contents] : files) {
    make_private_directory((directory / name).parent_path());
    replace_with_mode(directory / name, contents, kOwnerOnly);
    print_result(base::on_one_line((directory / name).string()) + "\n");
  }
}

/// On a host, the file keeps its relative path, which `ovid apply` will send to the boxes again.
void add_secret(DeployedFiles& secrets, const config::Gateway& gateway, std::string_view key,
                const std::string& given, const std::string& file, Warnings& warnings) {
  const bool is_password = key == kPasswordFileKey;
  const auto path = std::filesystem::path(given).lexically_normal();
  if (path.is_absolute() || given.find("..") != std::string::npos)
    throw base::CannotStart(
        fmt::format("cannot deploy {0} {1} of gateway {2}; move or link the {3} into the directory "
                    "of {4}, and set {0} to its relative path, without \"..\"",
                    key, given, gateway.name, is_password ? "password" : "file", file));
  if (is_reserved_name(*path.begin()))
    throw base::CannotStart(
        fmt::format("cannot deploy {} {} of gateway {}: the name is reserved; rename the file", key,
                    given, gateway.name));
  const std::string source = std::filesystem::path(file).parent_path() / path;
  std::string& contents = secrets[path] = {};
  if (const std::string error = read_file(source, contents, 1 << 20); !error.empty())
    throw base::CannotStart(fmt::format("cannot read {}: {}", source, error));
  const std::string warning = is_password ? parse_password(contents, source).warning : "";
  if (!warning.empty()) warnings.insert(warning);
}

/// Throws for files with which no box could open the gateway. Dates cause only a warning, because
/// the hosts may have renewed their certificates, and the release may be installed at another time.
void check_tls_files(const config::Gateway& gateway, const std::string& file, Warnings& warnings) {
  if (!gateways::has_tls() || gateway.listen.empty()) return;
  const std::string directory = std::filesystem::path(file).parent_path();
  const auto now = gateways::Validity::now();
  for (const auto& each : gateways::load_tls(gateway, directory, read_key_text, now).periods)
    if (const std::string text = each.warning(now); !text.empty()) warnings.insert(text);
}

std::optional<Exporter> exporter_of(const config::Configuration& service,
                                    const KeyLocation& location) {
  Exporter exporter{"metrics"};
  while (box_named(service, exporter.name) || gateway_named(service, exporter.name))
    exporter.name += "-x";
  if (!uses_keys(service)) return exporter;
  const auto keys = observer_key(service, location);
  if (!keys) return std::nullopt;
  exporter.key = secret_certificate(*keys);
  return exporter;
}

Deployment deployment_of(const config::Configuration& service, const DeployOptions& options,
                         Warnings& warnings) {
  const KeyLocation location{options.file, options.key};
  Deployment deployment{service};
  for (const config::Box& box : service.boxes) {
    BoxSecrets& secrets = deployment.secrets[box.name];
    const auto add_key = [&secrets](const std::string& stem,
                                    const std::optional<net::KeyPair>& keys) {
      if (keys)
        secrets.keys[std::filesystem::path(stem + kSecretSuffix).filename()] =
            secret_certificate(*keys);
    };
    add_key(box_stem(".", box.name), box_key(service, box.name, location));
    for (const config::Gateway& gateway : service.gateways) {
      if (!gateway.listen.contains(box.name)) continue;
      add_key(gateway_stem(".", gateway.name), gateway_key(service, gateway, location));
      for (const auto& [key, path] : files_of(gateway))
        add_secret(secrets.passwords, gateway, key, path, options.file, warnings);
    }
  }
  for (const config::Gateway& gateway : service.gateways)
    check_tls_files(gateway, options.file, warnings);
  add_project_files(deployment, options, warnings);
  deployment.drain = longest_drain(service, options.kinds);
  deployment.capacities = capacity_by_box(spec_of(service, options.kinds));
  deployment.exporter = exporter_of(service, location);
  if (!deployment.exporter)
    warnings.insert(fmt::format(
        "there is no metrics exporter, because it needs an observer's secret key; run `{} keys "
        "{} --observer NAME`",
        own_program(), shell_word(options.file)));
  return deployment;
}

config::Configuration in_pods(const config::Configuration& service, const std::string& file) {
  if (!uses_keys(service) && service.security != "none")
    throw base::CannotStart(
        fmt::format("pods communicate over the cluster network, so the boxes need keys; run `ovid "
                    "keys {}`, or set security = \"none\" on a trusted network",
                    file));
  const ParsedFile parsed = parse_service(with_pod_addresses(service));
  if (const auto* mistakes = std::get_if<std::vector<config::Mistake>>(&parsed))
    throw base::CannotStart("the service cannot run in pods: " + mistakes->front().what);
  return std::get<config::Configuration>(parsed);
}

/// Appends to .gitignore, because the directory may contain the user's own files.
void ignore_secrets(const Deployment& deployment, const std::string& directory, bool kubernetes) {
  std::set<std::string> patterns;
  const auto add = [&](const std::string& owner) {
    patterns.insert(kubernetes ? "/secrets.yaml" : "/" + owner + "/etc/");
  };
  for (const auto& [box, secrets] : deployment.secrets)
    if (!secrets.keys.empty() || !secrets.passwords.empty()) add(box);
  if (deployment.exporter && !deployment.exporter->key.empty()) add(deployment.exporter->name);
  if (patterns.empty()) return;
  const std::string path = directory + "/.gitignore";
  std::ifstream existing(path);
  bool unterminated = false;
  for (std::string line; std::getline(existing, line); unterminated = existing.eof())
    patterns.erase(line);
  umask(S_IRWXG | S_IRWXO);
  std::ofstream file(path, std::ios::app);
  if (unterminated) file << '\n';
  for (const std::string& pattern : patterns) file << pattern << '\n';
  if (!file.flush()) throw base::CannotStart("cannot write " + path);
  print_result(
      fmt::format("\n{} contains secrets; keep it private. Its .gitignore excludes them.\n",
                  base::on_one_line(directory)));
}

void warn_of_removed_boxes(const Deployment& deployment, const std::string& directory) {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(directory, ignored))
    if (!deployment.secrets.contains(entry.path().filename()) &&
        !(deployment.exporter && deployment.exporter->name == entry.path().filename()) &&
        std::filesystem::exists(entry.path() / "etc/service.toml", ignored))
      print_error(
          fmt::format("warning: {} is for a box that is not in the service file, and may contain "
                      "secrets; delete it if it is no longer needed\n",
                      base::on_one_line(entry.path().string())));
}

Warnings caveats(const config::Configuration& service, const DeployOptions& options) {
  const bool kubernetes = options.target == DeployOptions::Target::Kubernetes;
  Warnings warnings;
  for (const base::Finding& each : workers::program_warnings(options.kinds))
    warnings.insert(each.text);
  for (const auto& [id, agent] : service.agents)
    if (agent.type.starts_with(workers::kWorkerPrefix))
      warnings.insert(fmt::format("agent {} needs {}", agent.name,
                                  workers::is_node_script(agent.type)
                                      ? "`node` in PATH"
                                      : "a program that is built for each box's system"));
  for (const config::Box& box : service.boxes)
    if (!kubernetes && service.boxes.size() > 1 && net::is_loopback_host(box.host))
      warnings.insert(
          fmt::format("box {} has a loopback address, which other hosts cannot reach", box.name));
  if (!kubernetes) return warnings;
  if (!service.deploy.setup.empty())
    warnings.insert("`[deploy] setup` does not run in pods, so the image must do its work");
  for (const config::Gateway& gateway : service.gateways)
    if (!is_exposed(gateway))
      warnings.insert(
          fmt::format("gateway {} listens on loopback, so it gets no Service", gateway.name));
    else if (!gateway.keys.empty() && gateway.server_key.empty() && gateway.listen.size() > 1)
      warnings.insert(fmt::format(
          "gateway {0} has a different server key at each box, so clients of its Service cannot "
          "fail over; run `{2} keys {1} --gateway {0} --server-key`",
          gateway.name, shell_word(options.file), own_program()));
  return warnings;
}

void print_health_checks(const config::Configuration& service) {
  for (const config::Gateway& gateway : service.gateways)
    if (gateway.protocol == "http" && is_exposed(gateway))
      print_result(
          fmt::format("\nA load balancer for gateway {} should check GET /health over {}.\n",
                      gateway.name, gateway.tls_cert_file.empty() ? "HTTP" : "HTTPS"));
}

void print_python_need(const config::Configuration& service, bool kubernetes) {
  const auto is_python = [](const auto& each) { return each.second.type.starts_with("python:"); };
  if (std::ranges::none_of(service.agents, is_python)) return;
  print_result(fmt::format(
      "\n{} needs python3, in the same minor version as the machine that has built Ovid.\n{}",
      kubernetes ? "The image" : "Each host",
      kubernetes ? "" : "Install it outside /home and /root, which the unit cannot see.\n"));
}

void print_secret_names(const config::Configuration& service, bool kubernetes) {
  if (service.secrets.empty()) return;
  print_result(fmt::format(
      kubernetes ? fmt::runtime("\nNo box starts without {1}. Write NAME=value lines to a file, "
                                "and run: kubectl create secret generic {0}-secrets "
                                "--from-env-file=FILE\n")
                 : fmt::runtime("\nNo box starts without {1}. On each host, write NAME=value lines "
                                "to /etc/ovid/{0}-BOX/secrets.env, with mode 600.\n"),
      service.name, fmt::join(service.secrets, ", ")));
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
  const config::Configuration deployed = kubernetes ? in_pods(service, options.file) : service;
  Warnings warnings = caveats(service, options);
  Deployment deployment = deployment_of(service, options, warnings);
  deployment.service = deployed;
  DeployedFiles files = kubernetes ? kubernetes_files(deployment, options.image, options.volume_gib)
                                   : systemd_files(deployment);
  const std::string keys = options.key.empty() ? key_directory(service, options.file) : options.key;
  const Workstation here{own_program_anywhere(), std::filesystem::absolute(options.file),
                         std::filesystem::absolute(keys)};
  files.merge(kubernetes ? kubernetes_rollout(deployment, here, options.image, files)
                         : systemd_rollout(deployment, here));
  const std::string directory = options.output.empty()
                                    ? service.name + (kubernetes ? "-kubernetes" : "-systemd")
                                    : options.output;
  write_deployed(files, directory, options.file, warnings);
  ignore_secrets(deployment, directory, kubernetes);
  print_health_checks(service);
  print_python_need(service, kubernetes);
  print_secret_names(service, kubernetes);
  warn_of_removed_boxes(deployment, directory);
  for (const std::string& warning : warnings)
    print_error(fmt::format("warning: {}\n", base::on_one_line(warning)));
  const std::string shown = base::on_one_line(directory);
  print_result(
      fmt::format("\nNext: sh {}\n", base::on_one_line(shell_word(directory + "/rollout.sh"))));
  print_result(kubernetes
                   ? fmt::format("Or by hand: kubectl {} -f {}\n", apply_command(files), shown)
                   : fmt::format("Or by hand: copy {}/BOX to each box's host, and run `sudo "
                                 "sh BOX/install.sh` there\n",
                                 shown));
  return 0;
}

}  // namespace ovid::app
