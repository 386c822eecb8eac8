#include "app/commands/deploy/project_files.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <map>
#include <optional>
#include <span>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>
#include <unistd.h>

#include "app/commands/deploy/install_settings.hpp"
#include "app/commands/deploy/kubernetes_code.hpp"
#include "app/commands/deploy/npm_project.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/words.hpp"
#include "platform/os/dependency_paths.hpp"
#include "platform/os/files.hpp"
#include "platform/os/releases.hpp"
#include "platform/os/source_files.hpp"
#include "replication/config/kind_loader.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kIncludedFileBytesMax = std::size_t{1} << 30;
constexpr std::size_t kBriefListNamesMax = 20;
/// This file tells the JavaScript library that a package in node_modules is the application's own.
/// It holds the path of the original from the service's directory, which rollout.sh follows.
constexpr const char* kWorkspaceMarker = ".ovid-workspace";

/// No release has a use for what these name, even in an included directory.
constexpr std::array kDebrisNames{
    ".git",      ".hg",       ".svn",          "__pycache__", ".*_cache",        ".cache",
    ".DS_Store", "ovid-data", "ovid-releases", "*.backup",    "*.backup.partial"};
/// Nobody needs to be told that these are left out.
constexpr std::array kDevelopmentNames{
    "test",       "tests",          "testdata", "__tests__",     "test_*",
    "*_test.*",   "*.test.*",       "*.spec.*", "conftest.py",   "node_modules",
    "*.egg-info", "*.go",           "go.mod",   "go.sum",        "*.ts",
    "*.[cm]ts",   "tsconfig*.json", "README*",  "LICENSE*",      "CHANGELOG*",
    ".git*",      ".*ignore",       ".idea",    ".vscode",       ".editorconfig",
    ".coverage",  ".tox",           "*.keys",   "*.orig",        "*.orig.[0-9]*",
    "*.deb",      "*.log",          "*~",       ".ovid-library", "ovid-agents*.tgz"};
constexpr std::array kPythonCodeNames{"*.py", "*.pyi", "py.typed"};
constexpr std::array kOvidSecretNames{"*.keys", "*.key_secret", "secrets.env"};
constexpr std::array kLikelySecretNames{".env",   ".env.*",  "*.env",     ".envrc",
                                        ".netrc", ".npmrc",  ".pypirc",   ".ssh",
                                        ".aws",   "*.token", "*.password"};

bool has_name_among(const std::filesystem::path& path, std::span<const char* const> patterns) {
  const std::string name = path.filename();
  return std::ranges::any_of(
      patterns, [&name](const char* pattern) { return fnmatch(pattern, name.c_str(), 0) == 0; });
}

/// This recognizes a key in PEM format, also within the JSON file of a cloud account.
bool is_private_key(const std::string& contents) {
  if (contents.find(R"("private_key": "-----BEGIN)") != contents.npos) return true;
  const std::size_t at = contents.find("PRIVATE KEY-----");
  return at != contents.npos &&
         contents.compare(contents.rfind('\n', at) + 1, 10, "-----BEGIN") == 0;
}

std::vector<std::filesystem::path> names_in(const std::filesystem::path& directory,
                                            std::error_code& error) {
  std::vector<std::filesystem::path> names;
  for (std::filesystem::directory_iterator each(directory, error); !error && each != end(each);
       each.increment(error))
    names.push_back(each->path().filename());
  return names;
}

/// All paths are relative to the directory of the code, and that of the directory itself is empty.
class ProjectFiles {
 public:
  ProjectFiles(Deployment& deployment, const DeployOptions& options,
               std::set<std::string>& warnings)
      : deployment_(deployment),
        options_(options),
        warnings_(warnings),
        root_(code_directory(options.file)),
        service_file_(real(std::filesystem::absolute(options.file))) {
    const auto beside = std::filesystem::absolute(options.file).parent_path();
    for (const auto& [box, secrets] : deployment.secrets)
      for (const auto& [path, contents] : secrets.passwords) secrets_.insert(real(beside / path));
  }

  /// `is_named`: the service file lists this very path, and not only a directory above it.
  void include(const std::filesystem::path& path, bool is_named) {
    if (path == kNpmLockFile && !has(path) && !npm_.copied.empty())
      if (const auto lock = npm_lock_file_of(npm_.root); !lock.empty()) origins_[path] = lock;
    std::error_code error;
    const auto status = std::filesystem::status(on_disk(path), error);
    if (real(path) == service_file_ || (!is_named && is_debris(path))) return;
    if (package_data_ && !is_directory(status) && !is_regular_file(status)) return;
    if (error) refuse(path, error.message());
    if (is_environment(path))
      refuse(path, "a virtual environment cannot be moved; create it in `setup`");
    if (secrets_.contains(real(path)) || is_called(path, kOvidSecretNames) ||
        (!is_named && is_called(path, kLikelySecretNames))) {
      if (is_named) refuse(path, "it is a secret, and no part of a release");
      withheld_.insert(path);
    } else if (is_directory(status)) {
      include_directory(path);
    } else if (is_regular_file(status)) {
      include_file(path, is_named);
    } else {
      refuse(path, "it is neither a regular file nor a directory");
    }
  }

  void check_exec_agent(const config::AgentPlan& agent) {
    const std::filesystem::path program = base::halves_of(agent.type, ':').second;
    if (!deployment_.code.contains(program.lexically_normal()))
      warnings_.insert(fmt::format(
          "agent {} needs its program on each host; list it in `[deploy] include`, or install it "
          "so that a relative path starts at the deployed service file",
          agent.name));
  }

  void add_agent(const config::AgentPlan& agent, const KindLoader& loader) {
    const std::filesystem::path program = base::halves_of(agent.type, ':').second;
    auto [files, packages, origins] = loader.files_of(agent.type);
    std::set<std::string> outside;
    for (const auto& [path, contents] : files)
      if (path.starts_with('/')) outside.insert(path);
    for (const std::string& path : outside) files.erase(path);
    const char* const where = is_for_pods() ? "in the image" : "on each host";
    if (files.empty())
      warnings_.insert(fmt::format("the code of {} is not in the directory of {}, so install it {}",
                                   agent.name, options_.file, where));
    else if (!outside.empty())
      warnings_.insert(fmt::format(
          "agent {} uses files that are left out, because it does not import them from the "
          "directory of {}: {}; move or link them there",
          agent.name, options_.file, brief_list(outside)));
    if (!files.empty()) imports_.emplace_back(&agent, packages);
    if (is_for_pods() && agent.type.starts_with(workers::kWorkerPrefix) &&
        !workers::is_node_script(program) && !files.empty())
      throw base::CannotStart(fmt::format(
          "a ConfigMap cannot hold the executable of {}; install it in the image and here, and "
          "name it by that absolute path, such as \"worker:/opt/{}\"",
          agent.name, program.filename().string()));
    npm_.imported.merge(packages);
    origins_.insert(origins.begin(), origins.end());
    for (const auto& [path, contents] : files) {
      if (deployment_.code.contains(path) && deployment_.code.at(path) != contents)
        refuse(path, "the agents import different versions of it; install the same one for all");
      add(path, contents);
    }
    for (const auto& [path, contents] : files) note_package(path);
  }

  void prepare_setup() {
    if (!is_for_pods() && !deployment_.service.deploy.setup.empty() && !npm_.copied.empty())
      prepare_for_npm(deployment_, npm_);
  }

  /// Warns of the third-party packages that the release lacks.
  void name_packages() {
    const bool has_setup = !deployment_.service.deploy.setup.empty();
    for (auto& [agent, packages] : imports_) {
      if (!has_setup) std::erase_if(packages, [this](const auto& each) { return ships(each); });
      if (!packages.empty())
        warnings_.insert(
            fmt::format("agent {} imports packages that {}: {}", agent->name,
                        is_for_pods() ? "the image must have"
                        : has_setup   ? "`[deploy] setup` must install, unless each host has them"
                                      : "each host must have, or `[deploy] setup` must install",
                        brief_list(packages)));
      if (agent->type.starts_with(workers::kWorkerPrefix) && workers::is_node_script(agent->type) &&
          (has_setup || !packages.empty()))
        name_install_settings();
    }
  }

  /// Node.js prefers the node_modules beside a member's code to that of the root.
  void name_nested_packages() {
    std::set<std::filesystem::path> directories;
    for (const auto& [file, contents] : deployment_.code)
      if (file.find("node_modules/") == file.npos)
        for (std::filesystem::path each = file; each.has_parent_path(); each = each.parent_path())
          directories.insert(each.parent_path() / "node_modules");
    for (const std::filesystem::path& modules : directories)
      for (const std::string& name : npm_.imported)
        if (const auto manifest = modules / name / "package.json";
            has(manifest) && !deployment_.code.contains(manifest) && ships(name))
          warnings_.insert(fmt::format(
              "{0}/{1} is left out, so the boxes may run another version of {1} than you have "
              "tested; list {0} in `[deploy] include`",
              modules.string(), name));
  }

  void name_the_rest() {
    std::erase_if(withheld_, [this](const auto& path) { return deployment_.code.contains(path); });
    if (!withheld_.empty())
      warnings_.insert(fmt::format(
          "these files in `[deploy] include` are left out, because they look like secrets: {}",
          brief_list(withheld_)));
    std::set<std::string> rest = left_out({});
    for (const auto& [name, directory] : npm_.copied)
      if (name != kJavaScriptLibrary) rest.merge(left_out("node_modules/" + name));
    if (!rest.empty() && !deployment_.code.empty())
      warnings_.insert(fmt::format(
          "these files are left out: {}; list those that the code needs in `[deploy] include`",
          brief_list(rest)));
  }

 private:
  bool is_for_pods() const { return options_.target == DeployOptions::Target::Kubernetes; }

  [[noreturn]] static void refuse(const std::filesystem::path& path, const std::string& why) {
    throw base::CannotStart(fmt::format("cannot deploy {}: {}", path.string(), why));
  }

  std::filesystem::path on_disk(const std::filesystem::path& path) const {
    if (origins_.contains(path)) return origins_.at(path);
    return path.has_relative_path() ? on_disk(path.parent_path()) / path.filename() : root_ / path;
  }

  /// Returns whether `include` has copied a JavaScript package from a self-contained tree. The copy
  /// of a link, as pnpm makes them, cannot find the package's own dependencies.
  bool ships(const std::string& package) const {
    const std::string manifest = "/node_modules/" + package + "/package.json";
    return find_upwards(npm_.root.parent_path(), "node_modules").empty() &&
           std::ranges::any_of(deployment_.code, [&](const auto& file) {
             return ("/" + file.first).ends_with(manifest) &&
                    file.first.find("node_modules/.") == std::string::npos &&
                    real(file.first) == npm_.root / file.first;
           });
  }

  void name_install_settings() {
    const std::string setup = is_for_pods() ? "" : deployment_.service.deploy.setup;
    const auto dropped = dropped_install_settings(npm_, deployment_.code, setup);
    if (dropped.empty()) return;
    warnings_.insert(fmt::format(
        "the boxes may run other packages than you have tested, {}: {}; to ship the tested ones, "
        "name a bundle in `type`, or {}; see docs/operating/packaging.md#patches-and-overrides",
        setup.empty() ? "unless they are installed with" : "because `[deploy] setup` runs without",
        fmt::join(dropped, ", "),
        is_for_pods()
            ? "copy the installed node_modules into the image"
            : "list a self-contained node_modules in `[deploy] include`, without `setup`"));
  }

  /// If this file of an agent marks the directory of a copied package, adds what that one needs.
  void note_package(const std::filesystem::path& file) {
    const std::filesystem::path home = file.parent_path();
    if (file.filename() == "__init__.py" && origins_.contains(file)) {
      origins_[home] = on_disk(file).parent_path();
      // The copy hides an installation on the host, so it needs the data files too.
      if (!origins_.contains(home.parent_path() / file.filename())) include_package(home);
    }
    std::filesystem::path modules = home.parent_path();
    if (modules.filename().native().starts_with('@')) modules = modules.parent_path();
    if (file.filename() != "package.json" || modules.filename() != "node_modules") return;
    const std::string name = home.lexically_relative(modules);
    if (name != kJavaScriptLibrary && !origins_.contains(file) && !has(home / kWorkspaceMarker))
      return;
    origins_[home] = real(file).parent_path();
    if (modules == "node_modules") npm_.copied[name] = on_disk(home);
    if (name != kJavaScriptLibrary)
      add(home / kWorkspaceMarker, on_disk(home).lexically_relative(npm_.root).string() + '\n');
  }

  /// The user has not asked for these files, so a warning names them.
  void include_package(const std::filesystem::path& home) {
    const std::set<std::string>& data = package_data_.emplace();
    include(home, false);
    if (!data.empty())
      warnings_.insert(fmt::format(
          "these data files of the editable package {} are copied with it: {}; move any secret out "
          "of {}",
          home.string(), brief_list(data), on_disk(home).string()));
    package_data_.reset();
  }

  bool is_deployed_elsewhere(const std::filesystem::path& path) const {
    return std::ranges::any_of(
        origins_, [target = real(path)](const auto& each) { return each.second == target; });
  }

  std::filesystem::path real(const std::filesystem::path& path) const {
    std::error_code ignored;
    return std::filesystem::canonical(on_disk(path), ignored);
  }

  bool has(const std::filesystem::path& path) const {
    std::error_code ignored;
    return exists(on_disk(path), ignored);
  }

  /// A symbolic link does not hide what it leads to.
  bool is_called(const std::filesystem::path& path, std::span<const char* const> patterns) const {
    return !path.empty() &&
           (has_name_among(path, patterns) || has_name_among(real(path), patterns));
  }

  bool is_environment(const std::filesystem::path& path) const {
    return !path.empty() && is_virtual_environment(on_disk(path));
  }

  /// This includes the output of any `ovid deploy`, which has secrets.
  bool is_debris(const std::filesystem::path& path) const {
    return has_name_among(path, kDebrisNames) || is_environment(path) ||
           (has(path / "install.sh") && has(path / "etc/service.toml")) ||
           (has(path / "secrets.yaml") && has(path / "service.yaml")) ||
           (!options_.output.empty() && has(path) &&
            real(path) == real(std::filesystem::absolute(options_.output))) ||
           path.filename() == deployment_.service.name + "-systemd" ||
           path.filename() == deployment_.service.name + "-backups";
  }

  void include_directory(const std::filesystem::path& path) {
    if (!open_directories_.insert(real(path)).second)
      refuse(path, "it is a link to a directory that contains it");
    std::error_code error;
    for (const std::filesystem::path& name : names_in(on_disk(path), error))
      include(path / name, false);
    if (error) refuse(path, error.message());
    open_directories_.erase(real(path));
  }

  void include_file(const std::filesystem::path& path, bool is_named) {
    std::string contents;
    if (const auto error = read_file(on_disk(path), contents, kIncludedFileBytesMax);
        !error.empty())
      refuse(path, error);
    if (is_private_key(contents) || is_called(path, kLikelySecretNames)) {
      if (!is_named) {
        withheld_.insert(path);
        return;
      }
      warnings_.insert(fmt::format(
          "{} looks like a secret, but is copied as code, because `[deploy] include` names it",
          path.string()));
    }
    if (package_data_ && !has_name_among(path, kPythonCodeNames)) package_data_->insert(path);
    add(path, std::move(contents));
  }

  void add(const std::filesystem::path& path, std::string contents) {
    const std::string top = *path.begin();
    if (is_reserved_name(top) && !(top == "environment" && is_for_pods()))
      refuse(path, "the name " + top + " is reserved");
    if (access(on_disk(path).c_str(), X_OK) == 0) deployment_.executables.insert(path);
    deployment_.code[path] = std::move(contents);
  }

  /// Names a directory as a whole if nothing of it is deployed.
  std::set<std::string> left_out(const std::filesystem::path& directory, bool any = false) const {
    std::set<std::string> rest;
    std::error_code ignored;
    for (const std::filesystem::path& name : names_in(on_disk(directory), ignored)) {
      const std::filesystem::path path = directory / name;
      const std::string prefix = (path / "").string();
      const auto below = deployment_.code.lower_bound(prefix);
      if (deployment_.code.contains(path) || withheld_.contains(path) ||
          has_name_among(path, kDevelopmentNames) || has_name_among(path, kOvidSecretNames) ||
          is_debris(path) ||
          (name == kNpmLockFile &&
           (deployment_.service.deploy.setup.empty() || origins_.contains(directory))) ||
          secrets_.contains(real(path)) || real(path) == service_file_ ||
          is_deployed_elsewhere(path))
        continue;
      if (below != deployment_.code.end() && below->first.starts_with(prefix))
        rest.merge(left_out(path));
      else if (!is_directory(on_disk(path), ignored))
        rest.insert(path);
      else if (is_symlink(on_disk(path), ignored) || !left_out(path, true).empty())
        rest.insert(prefix);
      if (any && !rest.empty()) break;
    }
    return rest;
  }

  Deployment& deployment_;
  const DeployOptions& options_;
  std::set<std::string>& warnings_;
  const std::filesystem::path root_;
  /// This has the absolute paths of the files and directories that a release takes from elsewhere.
  std::map<std::filesystem::path, std::filesystem::path> origins_;
  const std::filesystem::path service_file_;
  NpmProject npm_{real({})};
  std::set<std::filesystem::path> secrets_;           // the real paths of the gateways' files
  std::set<std::filesystem::path> open_directories_;  // the real paths of those being included
  std::set<std::string> withheld_;
  /// This has the third-party packages of each agent whose code is in the release.
  std::vector<std::pair<const config::AgentPlan*, std::set<std::string>>> imports_;
  std::optional<std::set<std::string>> package_data_;  // A value only during include_package().
};

}  // namespace

void add_project_files(Deployment& deployment, const DeployOptions& options,
                       std::set<std::string>& warnings) {
  ProjectFiles project(deployment, options, warnings);
  // The agents come first, because `include` may name files of the packages that they import.
  for (const auto& [id, agent] : deployment.service.agents)
    if (const KindLoader* loader = loader_of(options.kinds, agent.type)) {
      deployment.runs_own_code = true;
      if (!agent.type.starts_with("exec:")) project.add_agent(agent, *loader);
    }
  for (const std::string& entry : deployment.service.deploy.include) {
    std::filesystem::path path;
    for (const std::filesystem::path& part : std::filesystem::path(entry))
      if (!part.empty() && part != ".") path /= part;
    project.include(path, true);
  }
  for (const auto& [id, agent] : deployment.service.agents)
    if (agent.type.starts_with("exec:")) project.check_exec_agent(agent);
  project.prepare_setup();
  project.name_packages();
  project.name_nested_packages();
  project.name_the_rest();
  if (options.target == DeployOptions::Target::Systemd || fits_config_maps(deployment.code)) return;
  const auto largest = std::ranges::max_element(
      deployment.code, {}, [](const auto& file) { return file.second.size(); });
  warnings.insert(fmt::format(
      "all code is left out, because it exceeds what ConfigMaps hold, which is {} MiB of files and "
      "{} KiB of paths; the largest of its {} files is {}, with {} KiB; deploy less, or install "
      "the code in the image: Python modules in PYTHONPATH, and a program at the absolute path "
      "that its `type` must name",
      kPodCodeBytesMax >> 20, kPodPathBytesMax >> 10, deployment.code.size(), largest->first,
      largest->second.size() >> 10));
  deployment.code.clear();
}

bool is_reserved_name(const std::string& name) {
  return name == "service.toml" || name == "environment" || name == "secrets.env" ||
         name == kReleasesDirectory;
}

std::string brief_list(const std::set<std::string>& names) {
  std::string list;
  std::size_t count = 0;
  for (const std::string& name : names) {
    if (count == kBriefListNamesMax)
      return fmt::format("{} and {} more", list, names.size() - count);
    list += (count++ == 0 ? "" : ", ") + name;
  }
  return list;
}

}  // namespace ovid::app
