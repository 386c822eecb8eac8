#include "workers/program_files.hpp"

#include <cstddef>
#include <system_error>
#include <utility>
#include <vector>

#include "os/files.hpp"
#include "workers/worker_application.hpp"

namespace ovid::workers {
namespace {

constexpr std::size_t kProgramFileBytesMax = std::size_t{1} << 30;
constexpr std::size_t kGuessedEntriesMax = 20'000;

struct ListedFile {
  std::filesystem::path path;  ///< relative to the service's directory
  std::filesystem::path source;
};

bool leaves_directory(const std::filesystem::path& path) {
  return path.empty() || path.is_absolute() || *path.begin() == "..";
}

/// Returns the items of a list in `hello`; none if it is absent or malformed.
nlohmann::json list_in(const nlohmann::json& hello, const char* name) {
  const auto found = hello.find(name);
  return found != hello.end() && found->is_array() ? *found : nlohmann::json::array();
}

std::vector<ListedFile> listed_files(const std::filesystem::path& directory,
                                     const nlohmann::json& hello) {
  std::vector<ListedFile> files;
  for (nlohmann::json& each : list_in(hello, "files")) {
    if (!each.is_object() || !each["path"].is_string()) continue;
    const auto path = (directory / each["path"].get<std::string>()).lexically_normal();
    files.push_back(
        {path.lexically_relative(directory.lexically_normal()),
         each["source"].is_string() ? each["source"].get<std::string>() : path.string()});
  }
  return files;
}

void add_program_file(std::map<std::string, std::string>& files, const ListedFile& file) {
  if (std::string bytes; app::read_file(file.source, bytes, kProgramFileBytesMax).empty())
    files.emplace(file.path, std::move(bytes));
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
    if (path.filename() == "node_modules" || path.filename().string().starts_with('.') ||
        exists(path / "service.toml", ignored))
      each.disable_recursion_pending();
    else if (is_node_script(path) || path.extension() == ".json")
      modules.push_back(path.lexically_relative(directory));
  }
  return modules;
}

/// The library of release 0.5.0 lists nothing, so each module counts whose name another one has.
void add_mentioned_modules(std::map<std::string, std::string>& files,
                           const std::filesystem::path& directory) {
  const std::vector<std::filesystem::path> modules = modules_below(directory);
  std::vector<const std::string*> unread;
  for (const auto& [path, contents] : files) unread.push_back(&contents);
  while (!unread.empty()) {
    const std::string& text = *unread.back();
    unread.pop_back();
    for (const std::filesystem::path& module : modules) {
      const bool is_entry = module.stem() == "index" || module.filename() == "package.json";
      const auto name = is_entry ? module.parent_path().filename() : module.stem();
      if (files.contains(module) || text.find("/" + name.string()) == text.npos) continue;
      add_program_file(files, {module, directory / module});
      if (files.contains(module)) unread.push_back(&files.at(module));
    }
  }
}

}  // namespace

std::map<std::string, std::string> program_files(const std::filesystem::path& directory,
                                                 const std::filesystem::path& program,
                                                 const nlohmann::json& hello) {
  std::map<std::string, std::string> files;
  std::filesystem::path path = program.lexically_normal();
  if (leaves_directory(path)) return files;
  add_program_file(files, {path, directory / path});
  for (const ListedFile& file : listed_files(directory, hello))
    if (!leaves_directory(file.path)) add_program_file(files, file);
  if (!is_node_script(program)) return files;
  while (!path.empty()) {
    path = path.parent_path();
    add_program_file(files, {path / "package.json", directory / path / "package.json"});
  }
  if (!hello.contains("files")) add_mentioned_modules(files, directory);
  return files;
}

app::Dependencies program_dependencies(const std::filesystem::path& directory,
                                       const nlohmann::json& hello) {
  app::Dependencies dependencies;
  for (const ListedFile& file : listed_files(directory, hello))
    if (leaves_directory(file.path)) dependencies.outside_files.insert(file.source);
  for (const nlohmann::json& name : list_in(hello, "packages"))
    if (name.is_string()) dependencies.packages.insert(name.get<std::string>());
  return dependencies;
}

}  // namespace ovid::workers
