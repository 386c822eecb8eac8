#include "app/commands/grid/watched_grid.hpp"

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <sstream>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include "platform/disk/folder.hpp"

namespace ovid::app {
namespace {

/// If this variable is set, descriptor 3 leads to the watcher.
constexpr const char* kWatchedVariable = "OVID_WATCHED";
/// The list is the hash and the path of each file, followed by a NUL. This ends it.
constexpr std::string_view kFileListEnd{"\0\0", 2};

void send_on_link(const disk::Descriptor& socket, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::send(socket.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EINTR) return;  // The other process has exited.
    if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

}  // namespace

WatchedGrid::WatchedGrid(const std::vector<std::string>& command) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    disk::fail("create a socket");
  socket_ = disk::Descriptor(ends[0]);
  const disk::Descriptor its_socket(ends[1]);
  process_.emplace(ChildProcess::Setup{}, [&] {
    keep_only_as_descriptor_3(its_socket.number());
    unblock_all_signals();
    setenv(kWatchedVariable, "1", 1);
    exec_self(command);
  });
}

void WatchedGrid::receive() {
  std::array<char, 4096> bytes{};
  for (;;) {
    const ssize_t count = recv(socket_.number(), bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (count <= 0) break;
    received_.append(bytes.data(), static_cast<std::size_t>(count));
  }
  const std::size_t end = received_.find(kFileListEnd);
  if (files_ || end == std::string::npos) return;
  files_.emplace();
  std::istringstream list(received_.substr(0, end));
  std::string path;
  for (std::uint64_t hash = 0; list >> hash && std::getline(list.ignore(), path, '\0');)
    files_->emplace(path, hash);
  received_.erase(0, end + kFileListEnd.size());
}

bool WatchedGrid::has_reported(WatchMessage message) const {
  return files_ && received_.find(static_cast<char>(message)) != std::string::npos;
}

void WatchedGrid::send(WatchMessage message) const {
  send_on_link(socket_, std::string(1, static_cast<char>(message)));
}

std::optional<WatcherLink> WatcherLink::inherit() {
  if (!std::getenv(kWatchedVariable)) return std::nullopt;
  unsetenv(kWatchedVariable);
  WatcherLink link;
  link.socket_ = disk::Descriptor(3);
  fcntl(link.descriptor(), F_SETFD, FD_CLOEXEC);
  return link;
}

WatchMessage WatcherLink::offer(const FileHashes& files) const {
  std::string list;
  for (const auto& [path, hash] : files) list += fmt::format("{} {}{}", hash, path, '\0');
  send_on_link(socket_, list.append(kFileListEnd.substr(files.empty() ? 0 : 1)));
  auto answer = WatchMessage::Kill;
  while (recv(descriptor(), &answer, 1, 0) < 0 && errno == EINTR) {
  }
  return answer;
}

void WatcherLink::send(WatchMessage message) const {
  send_on_link(socket_, std::string(1, static_cast<char>(message)));
}

std::optional<WatchMessage> WatcherLink::receive() const {
  auto message = WatchMessage::Kill;
  return recv(descriptor(), &message, 1, MSG_DONTWAIT) > 0 ? std::optional(message) : std::nullopt;
}

}  // namespace ovid::app
