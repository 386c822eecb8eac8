#include "runtime/server/service/probe_socket.hpp"

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr std::string_view kProbeReady = "ready\n";
constexpr std::string_view kProbeNotReady = "not ready: ";
constexpr std::size_t kProbeReasonBytesMax = 1000;
constexpr int kProbeBacklog = 64;
constexpr timeval kProbeTimeout{5, 0};
constexpr std::chrono::milliseconds kProbeAcceptPause{100};

/// `attach` is bind or connect. After a failure, errno has the reason.
disk::Descriptor unix_socket(const std::string& path, int flags,
                             int (*attach)(int, const sockaddr*, socklen_t)) {
  sockaddr_un address{AF_UNIX, {}};
  if (path.empty() || path.size() >= sizeof address.sun_path) {
    errno = path.empty() ? ENOENT : ENAMETOOLONG;
    return {};
  }
  path.copy(address.sun_path, path.size());
  disk::Descriptor opened(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0));
  if (!opened) return {};
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
    setsockopt(opened.number(), SOL_SOCKET, option, &kProbeTimeout, sizeof kProbeTimeout);
  if (attach(opened.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return {};
  return opened;
}

}  // namespace

ProbeSocket::ProbeSocket(net::Loop& loop, const std::string& path,
                         std::function<std::string()> obstacle)
    : loop_(loop), obstacle_(std::move(obstacle)) {
  std::error_code ignored;
  if (std::filesystem::is_socket(path, ignored) && !unix_socket(path, SOCK_NONBLOCK, ::connect) &&
      errno == ECONNREFUSED)
    std::filesystem::remove(path, ignored);
  listener_ = unix_socket(path, SOCK_NONBLOCK, ::bind);
  if (!listener_ || ::listen(listener_.number(), kProbeBacklog) != 0)
    throw base::CannotStart(
        fmt::format("cannot listen on the probe socket {}: {}", path, std::strerror(errno)));
  loop_.add(*this);
}

ProbeSocket::~ProbeSocket() {
  loop_.remove(*this);
}

net::Source::Wait ProbeSocket::wait(bool) {
  return paused_until_ ? Wait{.deadline = *paused_until_} : Wait{.descriptor = listener_.number()};
}

void ProbeSocket::read(const Turn& turn) {
  if (paused_until_ && turn.now >= *paused_until_) paused_until_.reset();
  if (!turn.readable) return;
  const disk::Descriptor client(accept4(listener_.number(), nullptr, nullptr, SOCK_CLOEXEC));
  if (!client) {
    if (errno != EAGAIN) paused_until_ = turn.now + kProbeAcceptPause;
    return;
  }
  const std::string reason = base::truncated(base::on_one_line(obstacle_()), kProbeReasonBytesMax);
  const std::string line =
      reason.empty() ? std::string(kProbeReady) : fmt::format("{}{}\n", kProbeNotReady, reason);
  ::send(client.number(), line.data(), line.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

ProbeResult ask_probe_socket(const std::string& path) {
  const disk::Descriptor box = unix_socket(path, 0, ::connect);
  std::array<char, 2 * kProbeReasonBytesMax> bytes{};
  const ssize_t count = box ? ::recv(box.number(), bytes.data(), bytes.size(), 0) : -1;
  if (count < 0)
    return {false,
            fmt::format("{}: {}", path, errno == EAGAIN ? "no reply" : std::strerror(errno))};
  std::string_view line(bytes.data(), static_cast<std::size_t>(count));
  if (line == kProbeReady) return {true};
  if (!line.starts_with(kProbeNotReady) || !line.ends_with('\n'))
    return {false, path + ": malformed reply"};
  line.remove_suffix(1);
  return {true, std::string(line.substr(kProbeNotReady.size()))};
}

}  // namespace ovid::app
