#include "runtime/workers/program_files.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "platform/os/files.hpp"
#include "platform/os/source_files.hpp"

namespace ovid::workers {
namespace {

constexpr std::size_t kProgramFileBytesMax = std::size_t{1} << 30;
constexpr std::size_t kGuessedEntriesMax = 20'000;

bool leaves_directory(const std::filesystem::path& path) {
  return path.empty() || path.is_absolute() || *path.begin() == "..";
}

/// Returns whether a file is absent from its path in a release, or belongs to a linked package.
bool is_relocated(const std::filesystem::path& directory, const std::filesystem::path& path,
                  const std::filesystem::path& source) {
  std::error_code ignored;
  return !equivalent(directory / path, source, ignored) ||
         (*path.begin() == "node_modules" && !source.native().ends_with(path.native()));
}

/// Returns the items of a list in `hello`; none if it is absent or malformed.
nlohmann::json list_in(const nlohmann::json& hello, const char* name) {
  const auto found = hello.find(name);
  return found != hello.end() && found->is_array() ? *found : nlohmann::json::array();
}

void add_program_file(std::map<std::string, std::string>& files, const std::filesystem::path& path,
                      const std::filesystem::path& source) {
  if (std::string bytes;
      !files.contains(path) && app::read_file(source, bytes, kProgramFileBytesMax).empty())
    files.emplace(path, std::move(bytes));
}

/// Returns the relative paths of all files that a script might import, apart from packages.
std::vector<std::filesystem::path> modules_below(const std::filesystem::path& directory) {
  using Options = std::filesystem::directory_options;
  std::vector<std::filesystem::path> modules;
  std::error_code error;
  std::error_code ignored;
  std::filesystem::recursive_directory_iterator each(
      directory, Options::follow_directory_symlink | Options::skip_permission_denied, error);
  for (std::size_t count = 0; !error && each != end(each) && count < kGuessedEntriesMax;
       each.increment(error), ++count) {
    const std::filesystem::path& path = each->path();
    // A directory with service.toml is a copy that `ovid deploy` has made.
    if (app::is_foreign_directory(path) || exists(path / "service.toml", ignored))
      each.disable_recursion_pending();
    else if (is_node_script(path) || path.extension() == ".json" || path.extension() == ".node")
      modules.push_back(path.lexically_relative(directory));
  }
  return modules;
}

/// A project's copy of the library of 0.5.0 lists no files, and would lose the imported modules
/// that 0.5.0 deployed. For such a project, each module counts whose name another one mentions.
void add_mentioned_modules(std::map<std::string, std::string>& files,
                           const std::filesystem::path& directory) {
  const std::vector<std::filesystem::path> modules = modules_below(directory);
  std::vector<const std::string*> unread;
  for (const auto& [path, contents] : files) unread.push_back(&contents);
  while (!unread.empty()) {
    const std::string& text = *unread.back();
    unread.pop_back();
    const auto mentions = [&text](const std::filesystem::path& name) {
      return text.find("/" + name.string()) != text.npos;
    };
    for (const std::filesystem::path& module : modules) {
      const bool is_entry = module.stem() == "index" || module.filename() == "package.json";
      if (files.contains(module) ||
          !(mentions(module.stem()) || (is_entry && mentions(module.parent_path().filename()))))
        continue;
      add_program_file(files, module, directory / module);
      if (files.contains(module)) unread.push_back(&files.at(module));
    }
  }
}

}  // namespace

app::ProgramFiles program_files(const std::filesystem::path& directory,
                                const WorkerApplication& program) {
  app::ProgramFiles files;
  std::filesystem::path path = std::filesystem::path(program.name()).lexically_normal();
  const bool is_outside = leaves_directory(path);
  const std::filesystem::path entry = program.worker().command.back();
  add_program_file(files.contents, is_outside ? entry : path, entry);
  for (nlohmann::json& each : list_in(program.hello(), "files")) {
    if (!each.is_object() || !each["path"].is_string()) continue;
    const auto imported = (directory / each["path"].get<std::string>()).lexically_normal();
    const auto source =
        each["source"].is_string() ? directory / each["source"].get<std::string>() : imported;
    const auto below = imported.lexically_relative(directory.lexically_normal());
    const bool is_copied = !is_outside && !leaves_directory(below);
    add_program_file(files.contents, is_copied ? below : source, source);
    if (is_copied && is_relocated(directory, below, source)) files.origins[below] = source;
  }
  for (const nlohmann::json& name : list_in(program.hello(), "packages"))
    if (name.is_string()) files.packages.insert(name.get<std::string>());
  if (is_outside || !is_node_script(path)) return files;
  while (!path.empty()) {
    path = path.parent_path();
    add_program_file(files.contents, path / "package.json", directory / path / "package.json");
  }
  if (!program.hello().contains("files")) add_mentioned_modules(files.contents, directory);
  return files;
}

}  // namespace ovid::workers
