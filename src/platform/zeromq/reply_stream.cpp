#include "platform/zeromq/reply_stream.hpp"

#include <optional>

#include <fcntl.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "platform/zeromq/connection.hpp"
#include "platform/zeromq/descriptors.hpp"

namespace ovid::net {
namespace {

/// All bytes that were written to a TCP connection: those that its other side has acknowledged
/// (RFC 4898, tcpEStatsAppHCThruOctetsAcked), and those that wait for it. Nothing if it is none.
std::optional<std::uint64_t> written(int descriptor) {
  tcp_info info{};
  socklen_t size = sizeof info;
  int waiting = 0;
  // In this order: what is acknowledged in between is missing rather than counted twice.
  if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      ioctl(descriptor, SIOCOUTQ, &waiting) != 0)
    return std::nullopt;
  return info.tcpi_bytes_acked + static_cast<std::uint64_t>(waiting);
}

/// Returns 0 if the descriptor is not open.
ino_t inode_of(int descriptor) {
  struct stat status {};
  return fstat(descriptor, &status) == 0 ? status.st_ino : 0;
}

}  // namespace

int descriptor_of(zmq::message_t& message) {
  return zmq_msg_get(message.handle(), ZMQ_SRCFD);
}

ReplyStream::ReplyStream(int descriptor, const std::string& endpoint)
    : descriptor_(descriptor),
      inode_(inode_of(descriptor)),
      sent_(written(descriptor).value_or(0)) {
  if (!is_accepted_at(descriptor, endpoint)) mark_closed();
}

bool ReplyStream::is_closed() const {
  return descriptor_ >= 0 && (inode_ == 0 || inode_of(descriptor_) != inode_);
}

std::size_t ReplyStream::bytes_left() const {
  const auto taken = written(descriptor_);
  return taken && *taken < sent_ && !is_closed() ? sent_ - *taken : 0;
}

bool ReplyStream::has_unsent() const {
  int unsent = 0;
  return bytes_left() > 0 ||
         (sent_ > 0 && ioctl(descriptor_, SIOCOUTQNSD, &unsent) == 0 && unsent > 0 && !is_closed());
}

void ReplyStream::end() const {
  with_socket([](int descriptor) { shutdown(descriptor, SHUT_WR); });
}

void ReplyStream::abort() const {
  with_socket(abort_connection);
}

/// A duplicate remains the same socket between the check and the action. The original is used only
/// if the process has no descriptor left.
void ReplyStream::with_socket(void (*act)(int descriptor)) const {
  if (is_closed()) return;
  const disk::Descriptor copy(fcntl(descriptor_, F_DUPFD_CLOEXEC, 0));
  if (!is_closed()) act(copy ? copy.number() : descriptor_);
}

}  // namespace ovid::net
