#include "runtime/server/options/feed_places.hpp"

#include <cerrno>
#include <cstring>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"

namespace ovid::app {
namespace {

constexpr const char* kFile = "ipc://";
constexpr ::mode_t kOnlyUser = 0700;
constexpr std::size_t kSocketPathBytesMax = sizeof(sockaddr_un::sun_path) - 1;
constexpr int kFeedLockMsMax = 1000;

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
  // The order of std::filesystem::temp_directory_path, which throws if the directory is missing.
  for (const char* name : {"TMPDIR", "TMP", "TEMP", "TEMPDIR"})
    if (const std::string temporary = variable(name); !temporary.empty())
      return fmt::format("{}/ovid-{}", temporary, getuid());
  return fmt::format("/tmp/ovid-{}", getuid());
}

void make_feed_folder(const std::string& endpoint) {
  if (!endpoint.starts_with(kFile)) return;
  const std::string path = endpoint.substr(std::strlen(kFile));
  if (path.size() > kSocketPathBytesMax)
    throw base::CannotStart(fmt::format(
        "feed socket path {} is longer than {} bytes; set XDG_RUNTIME_DIR to a shorter path", path,
        kSocketPathBytesMax));
  const std::string folder = path.substr(0, path.rfind('/'));
  if (mkdir(folder.c_str(), kOnlyUser) != 0 && errno != EEXIST)
    throw base::CannotStart(
        fmt::format("cannot create feed directory {}: {}", folder, std::strerror(errno)));
  struct stat found {};
  if (lstat(folder.c_str(), &found) != 0 || !S_ISDIR(found.st_mode) || found.st_uid != getuid() ||
      (found.st_mode & 0777) != kOnlyUser)
    throw base::CannotStart(fmt::format(
        "untrusted feed directory {}: expected a directory owned by user {} with mode 0700", folder,
        getuid()));
}

disk::Descriptor claim_feed(const std::string& endpoint) {
  if (!endpoint.starts_with(kFile)) return {};
  make_feed_folder(endpoint);
  const std::string path = endpoint.substr(std::strlen(kFile));
  disk::Descriptor folder(open(path.substr(0, path.rfind('/')).c_str(), O_RDONLY | O_CLOEXEC));
  // Bounded, because the holder may be a stopped process.
  for (int ms = 0; ms < kFeedLockMsMax; ++ms) {
    if (flock(folder.number(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  sockaddr_un address{AF_UNIX, {}};
  path.copy(address.sun_path, kSocketPathBytesMax);
  const disk::Descriptor probe(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (connect(probe.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ||
      errno == EAGAIN)  // the listener's backlog is full
    throw base::CannotStart(endpoint + " is in use by another process");
  return folder;
}

FeedOptions feed_of(const RawFeed& raw, const GridName& grid, int node,
                    const Environment& variable) {
  if (raw.none) return {};
  if (raw.in_file) return {feed_in(feed_folder(variable), grid, node), true};
  if (raw.port > 0) return {feed_at(raw.port), true};
  return {feed_at(grid.base_port + node + kFeedAbove), false};
}

}  // namespace ovid::app
