#include "app/commands/new/npm_package.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "agents/entities/json/errors.hpp"
#include "agents/entities/json/parts.hpp"
#include "app/commands/new/embedded_files.hpp"
#include "platform/os/dependency_paths.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

namespace fs = std::filesystem;
using entities::json_member;
using entities::json_parts;
using JsonMembers = std::vector<entities::JsonPart>;

constexpr std::string_view kNpmName = "ovid-agents";

/// Returns no members if the file does not mention the package. The result borrows from `text`.
JsonMembers npm_members(const fs::path& file, std::string_view text) {
  if (text.find(kNpmName) == std::string_view::npos) return {};
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (const std::string error = entities::json_error_in(text); !error.empty())
    refuse_update(file, "is not valid JSON: " + error);
  return json_parts(text);
}

/// Returns an empty string unless the member is a string.
std::string string_member(const JsonMembers& members, std::string_view name) {
  const std::string_view value = json_member(members, name);
  if (!value.starts_with('"')) return {};
  return entities::JsonPart{value.substr(1, value.size() - 2), {}}.decoded_name();
}

/// Returns npm's specifier for the project's dependency on the package, or else an empty string.
std::string specifier_in(const fs::path& file) {
  const std::string text = contents_if_present(file).value_or("");
  const JsonMembers members = npm_members(file, text);
  for (const char* kind : {"dependencies", "devDependencies", "optionalDependencies"}) {
    std::string specifier = string_member(json_parts(json_member(members, kind)), kNpmName);
    if (!specifier.empty()) return specifier;
  }
  return {};
}

/// Returns the archive that a specifier names, or nullopt for a version, a URL or a directory.
std::optional<fs::path> archive_of(std::string_view specifier, const fs::path& directory) {
  if (!specifier.ends_with(".tgz") && !specifier.ends_with(".tar.gz")) return std::nullopt;
  const std::optional<fs::path> path = npm_local_path(std::string(specifier));
  return path ? directory / *path : path;
}

std::string_view npm_version_json() {
  const EmbeddedFiles files = npm_package_files();
  const auto manifest = std::ranges::find(files, "package.json", &EmbeddedFile::path);
  return json_member(json_parts(manifest->text), "version");
}

/// Renews the entries of one archive in lock files, whose other bytes stay as they are.
class LockFiles {
 public:
  LockFiles(const fs::path& archive, UpdatePlan& plan)
      : archive_(weakly_canonical(absolute(archive))), plan_(plan) {}

  /// The paths in the file are relative to `root`.
  void renew(const fs::path& root, const char* name) {
    const fs::path file = proximate(root) == "." ? name : proximate(root) / name;
    std::string text;
    if (!read_file(file, text).empty()) return;  // The file is missing, or another user's.
    const JsonMembers lock = npm_members(file, text);
    edits_.clear();
    for (const entities::JsonPart& package : json_parts(json_member(lock, "packages"))) {
      const JsonMembers entry = json_parts(package.value);
      if (!names_archive(string_member(entry, "resolved"), root)) continue;
      replace(entry, "version", std::string(npm_version_json()));
      replace_integrity(entry);
      if (package.name.ends_with("node_modules/ovid-agents"))
        installed.insert(proximate((root / package.decoded_name()).parent_path()) / kNpmName);
    }
    // Versions 1 and 2 of the format have a tree of dependencies.
    for (JsonMembers open = json_parts(json_member(lock, "dependencies")); !open.empty();) {
      const JsonMembers entry = json_parts(open.back().value);
      open.pop_back();
      if (names_archive(string_member(entry, "version"), root)) replace_integrity(entry);
      std::ranges::copy(json_parts(json_member(entry, "dependencies")), std::back_inserter(open));
    }
    std::string renewed = text;
    for (const auto& [start, edit] : edits_)
      renewed.replace(static_cast<std::size_t>(start - text.data()), edit.size, edit.value);
    if (renewed != text) plan_.write(file, renewed);
  }

  std::set<fs::path> installed;  ///< The lock files put the package into these directories.

 private:
  struct Edit {
    std::size_t size;
    std::string value;
  };

  bool names_archive(std::string_view specifier, const fs::path& root) const {
    const std::optional<fs::path> named = archive_of(specifier, root);
    return named && weakly_canonical(*named) == archive_;
  }

  void replace(const JsonMembers& entry, std::string_view name, std::string value) {
    if (const std::string_view old = json_member(entry, name); !old.empty())
      edits_[old.data()] = {old.size(), std::move(value)};
  }

  void replace_integrity(const JsonMembers& entry) {
    replace(entry, "integrity", fmt::format("\"{}\"", npm_archive().integrity));
  }

  fs::path archive_;
  UpdatePlan& plan_;
  std::map<const char*, Edit, std::greater<>> edits_;  ///< The last in the file comes first.
};

/// Like npm, this keeps no edits of installed files.
void plan_installation(const fs::path& directory, UpdatePlan& plan) {
  if (is_symlink(directory)) {
    plan.advice.push_back(fmt::format(
        "{} is a symbolic link, and is unchanged; install the archive with your package manager",
        directory.string()));
    return;
  }
  std::set<fs::path> current;
  for (const auto& [path, text] : npm_package_files()) {
    plan.write(directory / path, text);
    current.insert(directory / path);
  }
  if (!exists(directory)) return;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(directory))
    if (entry.is_regular_file() && !current.contains(entry.path()))
      plan.changes.push_back({entry.path(), std::nullopt, true});
}

}  // namespace

void plan_npm_package(const fs::path& project, UpdatePlan& plan) {
  const std::string specifier = specifier_in(project / "package.json");
  if (specifier.empty()) return;
  const std::optional<fs::path> archive = archive_of(specifier, project);
  if (!archive) {
    plan.advice.push_back(
        fmt::format("package.json takes {0} from \"{1}\"; update that yourself, or change it to "
                    "\"file:{0}.tgz\" and run this again",
                    kNpmName, specifier));
    return;
  }
  plan.has_library = true;
  const bool is_new = plan.write(*archive, npm_archive().bytes);
  if (is_new && *proximate(absolute(*archive), project / ".").begin() == "..")
    plan.advice.push_back(
        fmt::format("run this also in each other project that depends on {}", archive->string()));
  // The lock file of a workspace is in one of the project's ancestors.
  LockFiles locks(*archive, plan);
  for (fs::path root = canonical(project / ".");; root = root.parent_path()) {
    for (const char* name :
         {"package-lock.json", "npm-shrinkwrap.json", "node_modules/.package-lock.json"})
      locks.renew(root, name);
    for (const char* name : {"bun.lock", "pnpm-lock.yaml", "yarn.lock"})
      if (is_new && exists(root / name))
        plan.advice.push_back(fmt::format("{} is unchanged; add {} again with its package manager",
                                          proximate(root / name).string(), archive->string()));
    if (root == root.root_path()) break;
  }
  const fs::path own = proximate(absolute(project / "node_modules")) / kNpmName;
  if (locks.installed.empty() || exists(own)) locks.installed.insert(own);
  for (const fs::path& directory : locks.installed) plan_installation(directory, plan);
}

}  // namespace ovid::app
