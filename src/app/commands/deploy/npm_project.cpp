#include "app/commands/deploy/npm_project.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <fnmatch.h>
#include <linux/limits.h>
#include <nlohmann/json.hpp>

#include "core/base/cannot_start.hpp"
#include "core/base/text_hash.hpp"
#include "platform/os/dependency_paths.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace npm {
namespace {

using Path = std::filesystem::path;
using Json = nlohmann::ordered_json;  // The order of the conditions in `exports` matters.

/// A release keeps the members and archives here that lie outside the service's directory.
constexpr const char* kOutsideDirectory = "ovid-packages";
constexpr std::array kDependencyFields{"dependencies", "optionalDependencies", "peerDependencies",
                                       "devDependencies"};

/// Returns an empty object if the file is missing, and a discarded value if it is malformed.
Json try_read_json(const Path& file) {
  std::string text;
  return read_file(file, text).empty() ? Json::parse(text, nullptr, false) : Json::object();
}

Json read_json(const Path& file) {
  Json value = try_read_json(file);
  if (!value.is_object())
    throw base::CannotStart(
        fmt::format("{} is not a valid JSON object; correct it", file.string()));
  return value;
}

Json::object_t field_of(const Json& object, const char* name) {
  return object.contains(name) && object.at(name).is_object()
             ? object.at(name).get_ref<const Json::object_t&>()
             : Json::object_t{};
}

Path normal(const Path& directory) {
  return (directory / "").lexically_normal().parent_path();
}

/// Returns the directory of a package of the workspace, or an empty path for any other package.
Path linked_directory(const Path& from, const std::string& name) {
  std::error_code ignored;
  const Path link = find_upwards(from, "node_modules/" + name);
  const Path target = canonical(link, ignored);
  return is_symlink(link, ignored) && !is_in_node_modules(target) ? target : Path();
}

/// Returns the archive that a dependency names, or an empty path.
Path archive_of(const Json& specifier, const Path& directory) {
  const auto path = npm_local_path(specifier.is_string() ? specifier.get<std::string>() : "");
  if (!path) return {};
  std::error_code ignored;
  const Path file = (directory / *path).lexically_normal();
  return is_regular_file(file, ignored) ? file : Path();
}

bool declares_member(const Path& workspace, const Path& member) {
  const Json manifest = try_read_json(workspace / "package.json");
  if (!manifest.contains("workspaces")) return false;
  const Json patterns = manifest.at("workspaces").flatten();
  return std::any_of(patterns.begin(), patterns.end(), [&](const Json& each) {
    const std::string pattern = normal(each.is_string() ? each.get<std::string>() : "");
    const int flags = pattern.find("**") == pattern.npos ? FNM_PATHNAME : 0;
    return fnmatch(pattern.c_str(), member.c_str(), flags) == 0;
  });
}

/// `parsed` caches the lock files. A malformed one matters only to the members of its workspace.
Path lock_file_of(const Path& directory, std::map<Path, Json>& parsed) {
  return find_upwards(directory, kNpmLockFile, [&](const Path& file) {
    std::error_code ignored;
    const Path member = directory.lexically_relative(file.parent_path());
    if (member == ".") return exists(file, ignored);
    const auto [entry, is_new] = parsed.try_emplace(file);
    Json& lock = entry->second;
    if (is_new) lock = try_read_json(file);
    if (!lock.is_object()) return declares_member(file.parent_path(), member);
    return lock["packages"].contains(member.string());
  });
}

/// A home is a path in the release, where that of the root is empty. Other paths are absolute.
class Release {
 public:
  Release(Deployment& deployment, const NpmProject& project)
      : deployment_(deployment), project_(project) {}

  /// Adds the archives of the deployed manifests, and finds the members of the workspace among
  /// them.
  void read_manifests() {
    for (const auto& [path, contents] : deployment_.code) {
      const Path home = Path(path).parent_path();
      if (Path(path).filename() != "package.json" || is_in_node_modules(home)) continue;
      const Json manifest = Json::parse(contents, nullptr, false);
      const Path directory = normal(project_.root / home);
      for (const char* field : kDependencyFields)
        for (auto& [name, specifier] : field_of(manifest, field))
          ship_archive(specifier, directory, home);
      if (!home.empty() && manifest.contains("name") && manifest.at("name").is_string())
        if (const std::string name = manifest.at("name");
            linked_directory(project_.root, name) == directory)
          members_[name] = {directory, home};
    }
  }

  bool stands_alone() {
    const Json manifest = read_json(project_.root / "package.json");
    for (const char* field : kDependencyFields)
      for (const auto& [name, specifier] : field_of(manifest, field))
        if (const Path archive = archive_of(specifier, project_.root);
            !linked_directory(project_.root, name).empty() ||
            (!archive.empty() && !is_inside(archive)))
          return false;
    const Path lock = lock_file_of(project_.root, parsed_locks_);
    return (lock.empty() || lock.parent_path() == project_.root) &&
           std::ranges::all_of(project_.copied, [&](const auto& each) {
             return is_in_node_modules(each.second) &&
                    field_of(manifest, "dependencies").count(each.first) > 0;
           });
  }

  void make_workspace() {
    for (const auto& [name, directory] : project_.copied) copy_member(name, directory);
    Json homes = Json::array();
    for (const auto& [name, member] : members_) {
      Json manifest = read_json(member.directory / "package.json");
      manifest["name"] = name;
      // The member has been built, and the release has only the files that it needs to run.
      for (const char* field : {"devDependencies", "scripts", "bin"}) manifest.erase(field);
      add_manifest(std::move(manifest), member);
      homes.push_back(member.home.string());
      lock_["node_modules/" + name] = {{"resolved", member.home.string()}, {"link", true}};
    }
    Json manifest = read_json(project_.root / "package.json");
    manifest["workspaces"] = homes;
    const Path lock = lock_file_of(project_.root, parsed_locks_);
    if (!lock.empty()) inherit(manifest, read_json(lock.parent_path() / "package.json"));
    add_manifest(std::move(manifest), {project_.root, {}});
    if (lock.empty()) return;
    for (; !unresolved_.empty(); unresolved_.pop_front()) lock_dependencies(unresolved_.front());
    deployment_.code[kNpmLockFile] =
        Json{{"lockfileVersion", 3}, {"requires", true}, {"packages", lock_}}.dump(2) + '\n';
  }

 private:
  struct Package {
    Path directory;
    Path home;
  };
  struct Locked {
    Json entry;
    Path base;  // The paths of the entry start here.
  };

  bool is_inside(const Path& path) const {
    const Path relative = path.lexically_relative(project_.root);
    return *relative.begin() != ".." && relative != "." && !is_in_node_modules(relative);
  }

  /// If a dependency of this directory is an archive, copies it and corrects the specifier.
  void ship_archive(Json& specifier, const Path& directory, const Path& home) {
    const Path file = archive_of(specifier, directory);
    if (file.empty()) return;
    std::string bytes;
    if (const std::string error = read_file(file, bytes); !error.empty())
      throw base::CannotStart(fmt::format("cannot deploy {}: {}", file.string(), error));
    const Path path = is_inside(file) ? file.lexically_relative(project_.root)
                                      : Path(kOutsideDirectory) /
                                            fmt::format("{:016x}-{}", base::text_hash(bytes),
                                                        file.filename().string());
    deployment_.code.try_emplace(path, std::move(bytes));
    specifier = "file:" + path.lexically_relative(home).string();
  }

  void copy_member(const std::string& name, const Path& directory) {
    const Path home = is_inside(directory) ? directory.lexically_relative(project_.root)
                                           : Path(kOutsideDirectory) / name;
    members_[name] = {directory, home};
    const std::string prefix = "node_modules/" + name + "/";
    for (const auto& [path, contents] : deployment_.code) {
      if (!path.starts_with(prefix)) continue;
      const Path copy = home / path.substr(prefix.size());
      if (is_in_node_modules(copy))
        throw base::CannotStart(
            fmt::format("cannot deploy {}: npm cannot install two packages of a workspace under "
                        "one name; rename one",
                        path));
      deployment_.code[copy] = contents;
      if (deployment_.executables.contains(path)) deployment_.executables.insert(copy);
    }
  }

  /// The root of a workspace may declare what its members import, and decides their overrides.
  void inherit(Json& manifest, const Json& workspace) const {
    if (workspace.contains("overrides"))
      manifest["overrides"] = workspace.at("overrides");
    else
      manifest.erase("overrides");
    for (const auto& [name, specifier] : field_of(workspace, "dependencies"))
      if (project_.imported.contains(name)) manifest["dependencies"].emplace(name, Json(specifier));
  }

  /// npm links all members anyway. It must never ask a registry for a package of the workspace.
  void add_manifest(Json manifest, const Package& package) {
    Json& entry = lock_[package.home] = Json::object();
    for (const char* field : kDependencyFields) {
      for (const auto& [name, specifier] : field_of(manifest, field)) {
        if (members_.contains(name) || !linked_directory(package.directory, name).empty())
          manifest[field].erase(name);
        else
          ship_archive(manifest[field][name], package.directory, package.home);
      }
      if (manifest.contains(field)) entry[field] = manifest[field];
    }
    for (const char* field : {"name", "version", "workspaces", "peerDependenciesMeta"})
      if (manifest.contains(field)) entry[field] = manifest[field];
    deployment_.code[package.home / "package.json"] = manifest.dump(2) + '\n';
    unresolved_.push_front(package);  // The root comes last, and must be resolved first.
    const Path lock = lock_file_of(package.directory, parsed_locks_);
    if (!merged_locks_.insert(lock).second) return;
    for (const auto& [key, each] : field_of(read_json(lock), "packages"))
      locked_.try_emplace(normal(lock.parent_path() / key), Locked{each, lock.parent_path()});
  }

  /// Gives a package the versions that it has in the project. A dependency goes to the top of the
  /// release, unless it was nested or the package would find another version first.
  void lock_dependencies(const Package& package) {
    for (const char* field : kDependencyFields)
      for (const auto& [name, specifier] : field_of(lock_.at(package.home), field)) {
        const Path wanted = find_upwards(package.directory, "node_modules/" + name,
                                         [&](const Path& each) { return locked_.contains(each); });
        if (wanted.empty() || name == kJavaScriptLibrary ||
            locked_.at(wanted).entry.contains("link"))
          continue;
        const Path found = find_upwards(package.home, "node_modules/" + name,
                                        [&](const Path& each) { return lock_.contains(each); });
        if (!found.empty() && origins_[found] == wanted) continue;
        auto [entry, directory] = locked_.at(wanted);
        const bool is_nested =
            !found.empty() || wanted == package.directory / "node_modules" / name;
        const Path home = (is_nested ? package.home : Path()) / "node_modules" / name;
        if (home.native().size() > PATH_MAX)
          throw base::CannotStart(fmt::format(
              "the versions of {} depend on each other in a cycle; run `npm dedupe`", name));
        if (entry.contains("resolved")) ship_archive(entry["resolved"], directory, {});
        lock_[home] = std::move(entry);
        origins_[home] = wanted;
        unresolved_.push_back({wanted, home});
      }
  }

  Deployment& deployment_;
  const NpmProject& project_;
  std::map<std::string, Package> members_;  // The keys are their names.
  std::map<Path, Locked> locked_;           // The entries of the project's lock files.
  std::map<std::string, Json> lock_;        // The release's entries, by home.
  std::map<Path, Path> origins_;            // The key in locked_ for each key of lock_.
  std::map<Path, Json> parsed_locks_;
  std::set<Path> merged_locks_;  // The entries of these files are in locked_.
  std::deque<Package> unresolved_;
};

}  // namespace
}  // namespace npm

std::filesystem::path npm_lock_file_of(const std::filesystem::path& directory) {
  std::map<std::filesystem::path, npm::Json> parsed;
  return npm::lock_file_of(directory, parsed);
}

bool is_npm_workspace_of(const std::filesystem::path& root, const std::filesystem::path& member) {
  return npm::declares_member(root, member.lexically_relative(root));
}

void prepare_for_npm(Deployment& deployment, const NpmProject& project) try {
  npm::Release release(deployment, project);
  release.read_manifests();
  if (deployment.code.contains("package.json") && !release.stands_alone()) release.make_workspace();
} catch (const nlohmann::json::exception& error) {
  throw base::CannotStart(fmt::format("a package.json or {} of the project is malformed: {}",
                                      kNpmLockFile, error.what()));
}

}  // namespace ovid::app
