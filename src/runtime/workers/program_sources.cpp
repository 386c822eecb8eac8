#include "runtime/workers/program_sources.hpp"

#include <cstddef>
#include <map>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include <nlohmann/json.hpp>

#include "core/base/base64.hpp"
#include "platform/os/dependency_paths.hpp"
#include "platform/os/files.hpp"
#include "platform/os/source_files.hpp"
#include "runtime/workers/linked_directories.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::workers {
namespace {

using Path = std::filesystem::path;
using Paths = std::set<Path>;

bool is_plain_file(const Path& path) {
  std::error_code ignored;
  return is_regular_file(path, ignored);
}

/// Returns an empty string for a missing file, and for a pipe, whose reader would block.
std::string text_in_file(const Path& path) {
  std::string text;
  if (is_plain_file(path)) app::read_file(path, text);
  return text;
}

Paths entries_in(const Path& directory) {
  Paths entries;
  std::error_code error;
  for (std::filesystem::directory_iterator each(directory, error), end; !error && each != end;
       each.increment(error))
    entries.insert(each->path());
  return entries;
}

/// Returns the rest of the last line that has the marker, or an empty string.
std::string_view line_after(std::string_view text, std::string_view marker) {
  const std::size_t at = text.rfind(marker);
  if (at == text.npos) return {};
  text.remove_prefix(at + marker.size());
  return text.substr(0, text.find_first_of("\r\n"));
}

/// Returns the directories of the Go modules at or above these ones, and of the local modules that
/// they use, by the modules' paths. Of two modules with one path, the earlier one counts.
std::map<Path, Path> go_modules_near(const std::vector<Path>& directories) {
  std::map<Path, Path> modules;
  for (const Path& directory : directories)
    for (const Path& root : directories_linked_above(directory / "go.mod")) {
      std::istringstream lines(text_in_file(root / "go.mod"));
      for (std::string line; std::getline(lines, line);)
        if (const auto words = app::go_mod_words(line); words.size() == 2 && words[0] == "module")
          modules.emplace(words[1], root);
    }
  return modules;
}

/// Returns an empty path unless the package is in one of the modules.
Path go_package_directory(const std::map<Path, Path>& modules, const Path& package) {
  for (Path prefix = package; prefix.has_relative_path(); prefix = prefix.parent_path())
    if (modules.contains(prefix))
      return (modules.at(prefix) / package.lexically_relative(prefix)).lexically_normal();
  return {};
}

struct GoHeader {
  bool has_build_constraint = false;
  std::vector<std::string> imports{};
};

GoHeader go_header_of(const Path& file) {
  GoHeader header;
  bool is_in_imports = false;
  std::istringstream lines(text_in_file(file));
  for (std::string line; std::getline(lines, line);) {
    header.has_build_constraint |= line.starts_with("//go:build ");
    if (!is_in_imports && !line.starts_with("import")) continue;
    line = line.substr(0, line.find("//"));
    is_in_imports = (is_in_imports || line.find('(') != line.npos) && line.find(')') == line.npos;
    std::istringstream parts(line);
    for (std::string part; std::getline(parts, part, '"') && std::getline(parts, part, '"');)
      header.imports.push_back(part);
  }
  return header;
}

/// Follows the imports from the main package, which the executable's build information names.
Paths go_sources(const Path& executable, std::string_view contents, const Path& service_directory) {
  // The linker writes these bytes before the text that `go version -m` prints.
  const std::string_view main = line_after(contents, "\xe6\xd6\x18\xe6path\t");
  if (main.empty()) return {};
  std::vector<Path> near{executable.parent_path(), service_directory};
  for (const Path& each : entries_in(service_directory))
    if (is_plain_file(each / "go.mod")) near.push_back(each);
  const std::map<Path, Path> modules = go_modules_near(near);
  const bool has_listed_files = main == "command-line-arguments";  // as after `go build main.go`
  std::vector packages{has_listed_files ? near.front() : go_package_directory(modules, main)};
  Paths sources;
  Paths visited;
  for (std::size_t i = 0; i < packages.size(); ++i) {
    if (!visited.insert(packages[i]).second) continue;
    for (const Path& file : entries_in(packages[i])) {
      const std::string name = file.filename();
      if (!name.ends_with(".go") || name.ends_with("_test.go") || name.find_first_of("._") == 0)
        continue;
      const GoHeader header = go_header_of(file);
      // The executable names each file that has contributed code, for its tracebacks.
      const bool is_optional = header.has_build_constraint || (has_listed_files && i == 0);
      if (is_optional && contents.find('/' + name + '\0') == contents.npos) continue;
      sources.insert(file);
      for (const std::string& each : header.imports)
        packages.push_back(go_package_directory(modules, each));
    }
  }
  return sources;
}

Paths sources_in_map(const Path& script, std::string_view contents) {
  const std::string_view url = line_after(contents, "\n//# sourceMappingURL=");
  const bool is_inline = url.starts_with("data:");
  const Path file = is_inline ? script : script.parent_path() / url;
  const std::string text =
      is_inline ? base::from_base64(url.substr(url.find(',') + 1)) : text_in_file(file);
  auto map = nlohmann::json::parse(text, nullptr, false);
  if (!map.is_object()) return {};
  const auto path_in = [](const nlohmann::json& value) {
    return value.is_string() ? value.get<std::string>() : "";
  };
  const Path root = file.parent_path() / path_in(map["sourceRoot"]);
  Paths sources;
  for (const nlohmann::json& each : map["sources"])
    if (const Path source = (root / path_in(each)).lexically_normal(); is_plain_file(source))
      sources.insert(source);
  return sources;
}

/// In a bundle, esbuild puts a comment with its path before the code of each module.
Paths sources_in_comments(std::string_view contents, const Path& project) {
  Paths sources;
  std::istringstream lines{std::string(contents)};
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with("// ") && app::is_compiled_source(line) &&
        is_plain_file(project / line.substr(3)))
      sources.insert((project / line.substr(3)).lexically_normal());
  return sources;
}

/// tsc writes a script beside its source, or mirrors a directory of sources in another one. So the
/// source is the TypeScript file whose path shares the longest ending with that of the script.
Paths source_by_name(Path script, const Path& project) {
  std::string extension = script.extension();
  script.replace_extension(extension.replace(extension.size() - 2, 2, "ts"));
  if (is_plain_file(script)) return {script};
  std::vector<Path> roots{project / "src", project};
  const std::string settings = text_in_file(project / "tsconfig.json");
  for (const Path& each : entries_in(project))
    if (!app::is_foreign_directory(each) &&
        settings.find(each.filename().native()) != settings.npos)
      roots.push_back(each);
  for (std::string ending = script.lexically_relative(project); ending.find('/') != ending.npos;) {
    ending.erase(0, ending.find('/') + 1);
    for (const Path& root : roots)
      if (is_plain_file(root / ending)) return {root / ending};
  }
  return {};
}

Paths script_sources(const Path& script, std::string_view contents, const Path& service_directory) {
  const Path settings = app::find_upwards(script.parent_path(), "tsconfig.json");
  const Path project = settings.empty() ? service_directory : settings.parent_path();
  Paths sources = sources_in_map(script, contents);
  if (sources.empty()) sources = sources_in_comments(contents, project);
  if (sources.empty()) sources = source_by_name(script, project);
  // The times of an installed package's files are those of its installation.
  std::erase_if(sources, app::is_in_node_modules);
  return sources;
}

}  // namespace

Paths sources_of_built(const Path& file, std::string_view contents, const Path& service_directory) {
  if (app::is_in_node_modules(file)) return {};
  return is_node_script(file) ? script_sources(file, contents, service_directory)
                              : go_sources(file, contents, service_directory);
}

}  // namespace ovid::workers
