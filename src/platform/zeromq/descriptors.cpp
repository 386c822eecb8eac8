#include "platform/zeromq/descriptors.hpp"

#include <algorithm>
#include <cerrno>
#include <limits>

#include <dirent.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "core/base/numbers.hpp"
#include "platform/disk/descriptor.hpp"

namespace ovid::net {
namespace {

/// The connection to the peer, the one from the peer, and a probe whether its port still listens.
/// Together with the descriptors of its sockets these are the six of app/resources.cpp.
constexpr int kPerPeer = 3;
/// For other programs at the mesh port, old connections of peers that are not closed yet, and what
/// the program opens now and then.
constexpr int kReserve = 16;
/// Without /proc, only so many numbers are checked.
constexpr int kLookedAtMax = 65536;
/// What a node holds while all peers are connected. A low limit shrinks the reserve until a few
/// clients fit beside that.
constexpr int kOpenPerPeer = 5;
constexpr int kOpenWithFewClients = 48;

int descriptor_limit() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max() / 2));
}

}  // namespace

bool is_accepted_at(int descriptor, const std::string& endpoint) {
  sockaddr_storage address{};  // its last byte terminates a path
  socklen_t size = sizeof address - 1;
  if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0) return false;
  if (address.ss_family == AF_UNIX)
    return endpoint == std::string("ipc://") + reinterpret_cast<sockaddr_un&>(address).sun_path;
  // The port has the same offset in both IP families.
  const int port = ntohs(reinterpret_cast<sockaddr_in&>(address).sin_port);
  return endpoint.ends_with(":" + std::to_string(port));
}

int ClientLimit::first_reserved(int limit) const {
  return std::min(limit - kReserve, std::max(limit - kReserve - kPerPeer * peers_,
                                             kOpenWithFewClients + kOpenPerPeer * peers_));
}

bool ClientLimit::admits(int descriptor) const {
  return descriptor < first_reserved(descriptor_limit());
}

bool ClientLimit::has_room() const {
  const disk::Descriptor next(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  return next && admits(next.number());
}

int ClientLimit::mesh_overflow_max() const {
  const int limit = descriptor_limit();
  return (limit - first_reserved(limit)) / kPerPeer;
}

void disconnect_accepted(int descriptor, const std::string& endpoint) {
  if (is_accepted_at(descriptor, endpoint)) shutdown(descriptor, SHUT_RDWR);
}

int open_descriptors(int limit) {
  int open = 0;
  DIR* const folder = opendir("/proc/self/fd");
  if (folder == nullptr) {
    for (int number = 0; number < std::min(limit, kLookedAtMax); ++number)
      if (fcntl(number, F_GETFD) >= 0) ++open;
    return open;
  }
  while (const dirent* each = readdir(folder)) {
    const auto number = base::read_integer(each->d_name, 0, limit - 1);
    if (number && *number != dirfd(folder)) ++open;
  }
  closedir(folder);
  return open;
}

int connections_for_clients(int peers) {
  const int all = descriptor_limit();
  return std::max(1, all - open_descriptors(all) - kPerPeer * peers - kReserve);
}

bool out_of_descriptors() {
  const disk::Descriptor spare(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  return !spare && (errno == EMFILE || errno == ENFILE);
}

}  // namespace ovid::net
