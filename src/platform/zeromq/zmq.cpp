#include "platform/zeromq/zmq.hpp"

#include <cerrno>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "core/base/check.hpp"
#include "ovid/base/ids.hpp"
#include "platform/zeromq/blocked_signals.hpp"
#include "platform/zeromq/keep_alive.hpp"

// These exist only in a program that runs under ThreadSanitizer, which cannot see how the queues of
// an uninstrumented libzmq synchronize.
extern "C" [[gnu::weak]] void __tsan_acquire(void* address);
extern "C" [[gnu::weak]] void __tsan_release(void* address);

namespace ovid::net {
namespace {

/// Below this, copying is cheaper than sharing (an allocation and two atomic counts).
constexpr std::size_t kCopiedBytesMax = 512;

}  // namespace

void cannot_start(const zmq::error_t& error) {
  throw base::CannotStart(fmt::format("libzmq: {}", error.what()));
}

zmq::context_t make_context() try {
  zmq::context_t context(1);
  // For each peer a DEALER and the two ends of its monitor; a few for the node itself.
  context.set(zmq::ctxopt::max_sockets, 3 * base::kNodesMax + 64);
  return context;
} catch (const zmq::error_t& error) {
  cannot_start(error);
}

bool try_bind(zmq::socket_t& socket, const std::string& endpoint) {
  const BlockedSignals blocked;
  return zmq_bind(socket.handle(), endpoint.c_str()) == 0;
}

void bind_or_throw(zmq::socket_t& socket, const Address& here, const char* purpose) {
  if (is_subnet_broadcast(here))
    throw base::CannotStart(fmt::format("{} host {} is not a unicast address", purpose, here.host));
  socket.set(zmq::sockopt::ipv6, here.is_ipv6());
  const std::string endpoint = "tcp://" + text_of(here);
  if (!try_bind(socket, endpoint)) cannot_bind(here, purpose, zmq_errno());
}

void cannot_bind(const Address& here, const char* purpose, int error) {
  const std::string port = fmt::format("{} port {} on {}", purpose, here.port, here.host);
  if (error == EADDRINUSE) throw PortTaken(port + " is taken", here);
  throw base::CannotStart(fmt::format("{}: {}", port, zmq_strerror(error)));
}

void keep_alive(zmq::socket_t& socket) {
  socket.set(zmq::sockopt::tcp_keepalive, 1);
  socket.set(zmq::sockopt::tcp_keepalive_idle, kKeepAliveIdleSeconds);
  socket.set(zmq::sockopt::tcp_keepalive_cnt, kKeepAliveProbes);
  socket.set(zmq::sockopt::tcp_keepalive_intvl, kKeepAliveProbeSeconds);
}

zmq::message_t message_of(const base::Bytes& bytes) {
  if (bytes.size() <= kCopiedBytesMax) return {bytes.view().data(), bytes.size()};
  auto* share = new base::Bytes(bytes);
  if (__tsan_release != nullptr) __tsan_release(share);
  const auto release = [](void*, void* hint) {
    if (__tsan_acquire != nullptr) __tsan_acquire(hint);
    delete static_cast<base::Bytes*>(hint);
  };
  // libzmq takes void* and never writes through it.
  return {const_cast<char*>(bytes.view().data()), bytes.size(), release, share};
}

std::string_view view_of(const zmq::message_t& message) {
  return {static_cast<const char*>(message.data()), message.size()};
}

void connect_to(zmq::socket_t& socket, const std::string& endpoint) {
  if (TEMP_FAILURE_RETRY(zmq_connect(socket.handle(), endpoint.c_str())) != 0) throw zmq::error_t();
}

int events_of(zmq::socket_t& socket) {
  int events = 0;
  std::size_t size = sizeof events;
  base::check(TEMP_FAILURE_RETRY(zmq_getsockopt(socket.handle(), ZMQ_EVENTS, &events, &size)) == 0,
              "zmq_getsockopt");
  return events;
}

bool receive(zmq::socket_t& socket, zmq::message_t& message) {
  for (;;) {
    if (zmq_msg_recv(message.handle(), socket.handle(), ZMQ_DONTWAIT) >= 0) return true;
    if (zmq_errno() == EINTR) continue;
    base::check(zmq_errno() == EAGAIN, "zmq_msg_recv");
    return false;
  }
}

Sent send(zmq::socket_t& socket, zmq::message_t& message, bool more) {
  for (;;) {
    if (zmq_msg_send(message.handle(), socket.handle(), ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0)) >=
        0)
      return Sent::Yes;
    switch (zmq_errno()) {
      case EINTR:
        continue;
      case EAGAIN:
        return Sent::NoRoom;
      case EHOSTUNREACH:
        return Sent::NoPeer;
      default:
        base::check(false, "zmq_msg_send");
    }
  }
}

}  // namespace ovid::net
