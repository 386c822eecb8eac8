#include "runtime/server/options/file_advice.hpp"

#include <filesystem>
#include <set>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "platform/os/files.hpp"
#include "platform/os/source_files.hpp"

namespace ovid::app {
namespace {

/// Returns the first TOML file of the directory that has boxes, or an empty path.
std::filesystem::path service_file_in(const std::filesystem::path& directory) {
  constexpr std::size_t kCandidateBytesMax = 1 << 20;
  std::set<std::filesystem::path> found;
  std::error_code error;
  for (std::filesystem::directory_iterator each(directory / ".", error), end; each != end;
       each.increment(error))
    if (std::string text; each->path().extension() == ".toml" && each->is_regular_file(error) &&
                          read_file(each->path(), text, kCandidateBytesMax).empty() &&
                          text.find("boxes") != std::string::npos)
      found.insert(each->path().lexically_normal());
  return found.empty() ? std::filesystem::path() : *found.begin();
}

/// Returns the service file that belongs to this code, or a likely name if there is none.
std::filesystem::path service_file_for(const std::filesystem::path& code, bool is_project) {
  const std::filesystem::path namesake =
      is_project ? code / "service.toml" : std::filesystem::path(code).replace_extension(".toml");
  if (std::error_code ignored; namesake != code && exists(namesake, ignored)) return namesake;
  const std::filesystem::path directory = is_project ? code : code.parent_path();
  // A project in TypeScript has its code in subdirectories.
  for (const std::filesystem::path& each : {directory, directory.parent_path()})
    if (std::filesystem::path found = service_file_in(each); !found.empty()) return found;
  return namesake == code ? directory / "service.toml" : namesake;
}

}  // namespace

std::string file_advice(const std::string& path, std::string_view bytes) {
  std::error_code ignored;
  const std::filesystem::file_status status = std::filesystem::status(path, ignored);
  const std::filesystem::path name = std::filesystem::path(path).filename();
  std::string mistake;
  if (is_directory(status))
    mistake = "cannot read " + path + ": it is a directory";
  else if (is_regular_file(status) && is_source_file(path))
    mistake = path + " is source code";
  else if (bytes.starts_with("\177ELF"))
    mistake = path + " is a program";
  else if (!bytes.empty() && (name == "go.mod" || name == "package.json" ||
                              name == "pyproject.toml" || name == "tsconfig.json"))
    mistake = path + " is a build file";
  else
    return {};
  return base::on_one_line(
      fmt::format("{}; expected the service file that names its agents, such as {}", mistake,
                  service_file_for(path, is_directory(status)).string()));
}

}  // namespace ovid::app
