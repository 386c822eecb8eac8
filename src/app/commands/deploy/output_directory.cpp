#include "app/commands/deploy/output_directory.hpp"

#include <algorithm>
#include <fstream>
#include <system_error>

#include <fmt/format.h>
#include <unistd.h>

#include "app/commands/deploy/project_files.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "runtime/server/security/certificate.hpp"

namespace ovid::app {
namespace {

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

}  // namespace

void write_deployed(const DeployedFiles& files, const std::filesystem::path& directory,
                    const std::string& source, std::set<std::string>& warnings) {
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

}  // namespace ovid::app
