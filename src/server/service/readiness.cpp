#include "server/service/readiness.hpp"

#include <cstddef>
#include <cstdlib>
#include <string_view>

#include <sys/socket.h>
#include <sys/un.h>

#include "drivers/disk/descriptor.hpp"

namespace ovid::app {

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

}  // namespace ovid::app
