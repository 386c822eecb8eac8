#pragma once
// What this project needs of libzmq beyond cppzmq: errors as values where they are ordinary, and
// messages that share bytes. Only the net layer includes it.

#include <cstdint>
#include <string>
#include <string_view>

#include <unistd.h>
#include <zmq.hpp>

#include "ovid/base/bytes.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::net {

/// An interval in milliseconds after which libzmq would reconnect by itself: never. Not -1, which
/// would close the endpoint some time after a disconnection, together with a newer connection.
inline constexpr int kReconnectNever = 24 * 3600 * 1000;

/// Throws CannotStart with libzmq's error text.
[[noreturn]] void cannot_start(const zmq::error_t& error);

/// A context that can hold the sockets and monitors of the largest grid. Throws CannotStart.
zmq::context_t make_context();

/// Binds with signals blocked (see Monitor); false, with zmq_errno() set, if it cannot.
bool try_bind(zmq::socket_t& socket, const std::string& endpoint);
/// Binds to this address, or throws CannotStart naming the port and its purpose.
void bind_or_throw(zmq::socket_t& socket, const Address& here, const char* purpose);
/// Says that it cannot, with this errno.
[[noreturn]] void cannot_bind(const Address& here, const char* purpose, int error);

/// Turns on TCP keepalive for the connections of this socket (see net/keep_alive.hpp).
void keep_alive(zmq::socket_t& socket);

/// A message with these bytes: small ones are copied, others are shared until the I/O thread has
/// written them.
zmq::message_t message_of(const base::Bytes& bytes);

/// The bytes of a received message.
std::string_view view_of(const zmq::message_t& message);

/// Connects, or throws zmq::error_t. Retries when interrupted: every call that processes the I/O
/// thread's commands can fail with EINTR, even if it does not wait.
void connect_to(zmq::socket_t& socket, const std::string& endpoint);

/// Processes all commands of the I/O thread, and returns ZMQ_EVENTS. Retries when interrupted.
int events_of(zmq::socket_t& socket);

/// Receives without waiting; false if there is nothing. Retries when interrupted.
bool receive(zmq::socket_t& socket, zmq::message_t& message);

/// The outcome of a send.
enum class Sent : std::uint8_t { Yes, NoRoom, NoPeer };
/// Sends without waiting.
Sent send(zmq::socket_t& socket, zmq::message_t& message, bool more);

}  // namespace ovid::net
