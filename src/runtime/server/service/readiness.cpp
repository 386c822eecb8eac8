#include "runtime/server/service/readiness.hpp"

#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <utility>

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "platform/disk/descriptor.hpp"

namespace ovid::app {
namespace {

/// Grows while recovery reads files or builds state, and not while an agent hangs.
long recovery_progress() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return usage.ru_minflt + usage.ru_majflt + usage.ru_inblock;
}

}  // namespace

void notify_systemd(std::string_view message) {
  const char* variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable ? variable : "";
  sockaddr_un address{AF_UNIX, {}};
  if (path.empty() || path.size() >= sizeof address.sun_path) return;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // the abstract namespace
  const disk::Descriptor sender(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  // A lost watchdog message is harmless, unlike a blocked loop.
  const int flags = MSG_NOSIGNAL | (message.starts_with("WATCHDOG") ? MSG_DONTWAIT : 0);
  sendto(sender.number(), message.data(), message.size(), flags,
         reinterpret_cast<const sockaddr*>(&address),
         static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
}

Readiness::Readiness() {
  if (!std::getenv("NOTIFY_SOCKET")) return;
  thread_ = std::thread([ended = ended_.get_future()] {
    long progress = recovery_progress();
    while (ended.wait_for(std::chrono::seconds(2)) == std::future_status::timeout)
      if (const long now = recovery_progress(); std::exchange(progress, now) != now)
        notify_systemd("WATCHDOG=1\nEXTEND_TIMEOUT_USEC=60000000");
  });
}

void Readiness::stop() {
  if (!thread_.joinable()) return;
  ended_.set_value();
  thread_.join();
}

void Readiness::announce() {
  if (std::exchange(announced_, true)) return;
  stop();
  notify_systemd("READY=1");
}

}  // namespace ovid::app
