#include "app/runtime/feed_places.hpp"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"

namespace ovid::app {
namespace {

constexpr const char* kFile = "ipc://";
constexpr ::mode_t kOnlyUser = 0700;

}  // namespace

std::string feed_at(int port) {
  return fmt::format("tcp://127.0.0.1:{}", port);
}

std::string feed_in(const std::string& folder, const GridName& grid, int node) {
  return fmt::format("{}{}/{}-{}.feed", kFile, folder,
                     grid.name.empty() ? fmt::format("{}", grid.base_port) : grid.name, node);
}

std::string feed_folder(const Environment& variable) {
  const std::string runtime = variable("XDG_RUNTIME_DIR");
  if (!runtime.empty()) return runtime + "/ovid";
  return fmt::format("{}/ovid-{}", std::filesystem::temp_directory_path().string(), getuid());
}

void make_feed_folder(const std::string& endpoint) {
  if (!endpoint.starts_with(kFile)) return;
  const std::string folder =
      endpoint.substr(std::strlen(kFile), endpoint.rfind('/') - std::strlen(kFile));
  if (mkdir(folder.c_str(), kOnlyUser) != 0 && errno != EEXIST)
    throw base::CannotStart(fmt::format("{}: {}", folder, std::strerror(errno)));
  struct stat found {};
  if (lstat(folder.c_str(), &found) != 0 || !S_ISDIR(found.st_mode) || found.st_uid != getuid() ||
      (found.st_mode & 0777) != kOnlyUser)
    throw base::CannotStart(fmt::format("{} is not a folder for this user alone", folder));
}

FeedOptions feed_of(const RawFeed& raw, const GridName& grid, int node,
                    const Environment& variable) {
  if (raw.none) return {};
  if (raw.in_file) return {feed_in(feed_folder(variable), grid, node), true};
  if (raw.port > 0) return {feed_at(raw.port), true};
  return {feed_at(grid.base_port + node + kFeedAbove), false};
}

}  // namespace ovid::app
