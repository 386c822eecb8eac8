#include "app/commands/deploy/install_settings.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <system_error>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "platform/os/dependency_paths.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace install {
namespace {

using Path = std::filesystem::path;
using Json = nlohmann::json;

struct Setting {
  const char* name;
  const char* readers;  // The package managers that apply it.
};

constexpr const char* kAnyTool = "npm pnpm yarn bun";
constexpr std::array kFields{Setting{"overrides", "npm bun"},
                             Setting{"resolutions", "pnpm yarn bun"},
                             Setting{"patchedDependencies", kAnyTool}};
constexpr std::array kFiles{
    Setting{".npmrc", kAnyTool},       Setting{"npm-shrinkwrap.json", "npm"},
    Setting{"pnpm-lock.yaml", "pnpm"}, Setting{"pnpm-workspace.yaml", "pnpm"},
    Setting{".pnpmfile.cjs", "pnpm"},  Setting{".pnpmfile.mjs", "pnpm"},
    Setting{"yarn.lock", "yarn"},      Setting{".yarnrc", "yarn"},
    Setting{".yarnrc.yml", "yarn"},    Setting{"bun.lock", "bun"},
    Setting{"bun.lockb", "bun"}};
constexpr std::array kPatchDirectories{Setting{"patches", kAnyTool},
                                       Setting{".yarn/patches", "yarn"}};
constexpr std::array kYamlKeys{"overrides", "patchedDependencies", "packageExtensions", "catalog",
                               "catalogs"};

std::set<std::string> words_in(std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char c) { return std::isalpha(c) == 0; }, ' ');
  std::istringstream stream(text);
  return {std::istream_iterator<std::string>(stream), std::istream_iterator<std::string>()};
}

/// Returns null if the manifest is malformed, or lacks the field.
Json field_at(const std::string& manifest, const std::string& path) {
  const Json parsed = Json::parse(manifest, nullptr, false);
  const Json::json_pointer pointer("/" + path);
  return parsed.contains(pointer) ? parsed.at(pointer) : Json();
}

/// Compares the settings in directories of the project with those at the top of the release.
class Comparison {
 public:
  Comparison(const Path& root, const DeployedFiles& release, const std::string& setup)
      : root_(root), release_(release), setup_(setup) {}

  const std::set<std::string>& dropped() const { return dropped_; }

  void add_directory(const Path& directory) {
    for (const Setting& each : kFields) add_field(directory, each);
    if (const Json pnpm = own_field(directory, "pnpm"); pnpm.is_object())
      for (const auto& each : pnpm.items())
        add_field(directory,
                  {("pnpm" + (Json::json_pointer() / each.key()).to_string()).c_str(), "pnpm"});
    // For npm, a release may have a rewritten lock file, which cannot be compared.
    if (!setup_.empty() && !runs("npm")) add_file(directory, {kNpmLockFile, "npm"});
    for (const char* each : {"preinstall", "install", "postinstall", "dependencies"})
      add_script(directory, each);
    for (const Setting& each : kFiles) add_file(directory, each);
    for (const auto& [name, readers] : kPatchDirectories) {
      std::error_code error;
      for (std::filesystem::recursive_directory_iterator each(directory / name, error);
           !error && each != end(each); each.increment(error))
        if (each->path().extension() == ".patch")
          add_file(directory, {each->path().lexically_relative(directory).c_str(), readers});
    }
  }

  void add_script(const Path& directory, const std::string& name) {
    const Json script = own_field(directory, "scripts/" + name);
    // Husky only installs git hooks.
    if (script.empty() || script == "husky" || script == "husky install") return;
    if (!runs(kAnyTool) || ignores_scripts() || script != released_field("scripts/" + name))
      dropped_.insert(fmt::format("the {} script of {}", name, shown(directory / "package.json")));
  }

 private:
  bool mentions(const char* tools) const {
    const std::set<std::string> words = words_in(setup_);
    return std::ranges::any_of(words_in(tools),
                               [&](const auto& each) { return words.contains(each); });
  }

  bool ignores_scripts() const {
    return setup_.find("--ignore-scripts") != setup_.npos &&
           setup_.find("--ignore-scripts=false") == setup_.npos;
  }

  /// A command that names no package manager, such as a script, may run any of them.
  bool runs(const char* tools) const {
    return !setup_.empty() && (mentions(tools) || !mentions(kAnyTool));
  }

  std::string shown(const Path& path) const { return path.lexically_relative(root_); }

  static Json own_field(const Path& directory, const std::string& path) {
    std::string text;
    read_file(directory / "package.json", text);
    return field_at(text, path);
  }

  Json released_field(const std::string& path) const {
    return release_.contains("package.json") ? field_at(release_.at("package.json"), path) : Json();
  }

  /// An override may name a file, or a dependency of its own manifest as "$name".
  bool has_target(const Path& directory, const Json& specifier) const {
    const std::string text = specifier.is_string() ? specifier.get<std::string>() : "";
    if (text.starts_with('$'))
      return directory == root_ || released_field("dependencies").contains(text.substr(1));
    const auto path = npm_local_path(text);
    return !path || release_.contains(*path) || release_.contains(*path / "package.json");
  }

  void add_field(const Path& directory, const Setting& field) {
    const Json value = own_field(directory, field.name);
    const Json leaves = value.flatten();
    const auto is_usable = [&](const Json& each) { return has_target(directory, each); };
    if (value.empty() || (runs(field.readers) && value == released_field(field.name) &&
                          std::all_of(leaves.begin(), leaves.end(), is_usable)))
      return;
    std::string name = field.name;
    std::ranges::replace(name, '/', '.');
    dropped_.insert(fmt::format("{} in {}", name, shown(directory / "package.json")));
  }

  void add_file(const Path& directory, const Setting& file) {
    std::string text;
    if (!read_file(directory / file.name, text).empty()) return;
    if (runs(file.readers) && release_.contains(file.name) && release_.at(file.name) == text)
      return;
    std::string keys;
    if (Path(file.name).stem() == "pnpm-workspace")
      for (const char* key : kYamlKeys)
        if (("\n" + text).find(fmt::format("\n{}:", key)) != text.npos)
          keys += fmt::format("{}{}", keys.empty() ? "" : " and ", key);
    dropped_.insert((keys.empty() ? "" : keys + " in ") + shown(directory / file.name));
  }

  const Path& root_;
  const DeployedFiles& release_;
  const std::string& setup_;
  std::set<std::string> dropped_;
};

/// Returns whether an installation in this directory provides packages for the project.
bool installs_for(const Path& directory, const NpmProject& project) {
  std::error_code ignored;
  return directory == project.root || is_npm_workspace_of(directory, project.root) ||
         exists(directory / "pnpm-workspace.yaml", ignored) ||
         std::ranges::any_of(project.imported, [&](const std::string& name) {
           const std::string package = "node_modules/" + name;
           return find_upwards(project.root, package) == directory / package;
         });
}

}  // namespace
}  // namespace install

std::set<std::string> dropped_install_settings(const NpmProject& project,
                                               const DeployedFiles& release,
                                               const std::string& setup) {
  install::Comparison comparison(project.root, release, setup);
  for (auto each = project.root; each.has_relative_path(); each = each.parent_path())
    if (install::installs_for(each, project)) {
      comparison.add_directory(each);
      comparison.add_script(each, "prepare");
    }
  // The `prepare` script of a member builds it, and the release has the result.
  for (const auto& [name, directory] : project.copied)
    if (name != kJavaScriptLibrary) comparison.add_directory(directory);
  return comparison.dropped();
}

}  // namespace ovid::app
