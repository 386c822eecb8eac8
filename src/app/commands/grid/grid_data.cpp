#include "app/commands/grid/grid_data.hpp"

#include <algorithm>
#include <cstddef>
#include <system_error>

#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "core/store/mark.hpp"
#include "platform/disk/folder.hpp"
#include "platform/disk/loaded_store.hpp"
#include "runtime/server/node/box_directory.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

/// A store that is too damaged to name its owner counts only if it has the name of a box.
bool has_data_of(const std::filesystem::path& directory, const config::Configuration& service) {
  const store::Identity owner = disk::peek_identity(directory);
  if (!owner.grid.empty())
    return is_service_store(owner) && owner.grid.starts_with(service.name + "/");
  std::error_code ignored;
  return box_named(service, directory.filename()) &&
         (is_box_directory(directory) || disk::last_segment_in(directory, ignored) > 0 ||
          exists(directory / store::kMarkFile, ignored) || exists(directory / "lock", ignored));
}

}  // namespace

std::filesystem::path data_root_of(const GridOptions& options) {
  const std::vector<std::string>& given = options.run_options;
  std::string root = RawBox().data;
  for (std::size_t i = 0; i < given.size(); ++i) {
    if (given[i] == "--data" && i + 1 < given.size()) root = given[i + 1];
    if (given[i].starts_with("--data=")) root = given[i].substr(given[i].find('=') + 1);
  }
  return root;
}

std::vector<std::string> delete_box_data(const std::filesystem::path& root,
                                         const config::Configuration& service) {
  std::vector<std::string> paths;
  if (root.empty()) return paths;
  std::error_code ignored;
  for (const auto& each : std::filesystem::directory_iterator(root / service.name, ignored))
    if (each.is_directory(ignored) && has_data_of(each.path(), service))
      paths.push_back(each.path());
  std::ranges::sort(paths);
  std::vector<disk::Folder> locked;
  for (const std::string& path : paths)
    if (const auto user = locked.emplace_back(path).lock(disk::Access::Write))
      throw base::CannotStart(disk::in_use(path, *user) + "; nothing was deleted");
  for (const disk::Folder& folder : locked) {
    const std::filesystem::path path = folder.path();
    // A store has no subdirectories. The lock goes last, since it keeps a starting box out.
    for (const auto& each : std::filesystem::directory_iterator(path))
      if (!each.is_directory(ignored) && each.path().filename() != "lock")
        std::filesystem::remove(each.path());
    std::filesystem::remove(path / "lock");
    rmdir(path.c_str());  // This leaves a symbolic link or a mount point.
  }
  return paths;
}

}  // namespace ovid::app
