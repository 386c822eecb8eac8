#pragma once
// How many bytes of the replies to one client are still in libzmq. They are lost if this process
// ends. What the operating system has taken over from libzmq still reaches the client.

#include <cstddef>
#include <cstdint>
#include <string>

#include <sys/types.h>
#include <zmq.hpp>

namespace ovid::net {

/// The descriptor of the connection that a message came on, -1 if libzmq does not say.
int descriptor_of(zmq::message_t& message);

/// The TCP socket of one client. libzmq owns the descriptor, and may close it and reuse its number
/// at any time, so the socket is recognized by its inode. Once it is closed, no bytes count as
/// left, and end() and abort() do nothing. Used on the loop's thread.
class ReplyStream {
 public:
  ReplyStream() = default;
  /// `endpoint` is where libzmq has accepted the connection.
  ReplyStream(int descriptor, const std::string& endpoint);

  int descriptor() const { return descriptor_; }
  /// Whether libzmq has closed the socket. The result is false if the descriptor is unknown.
  bool is_closed() const;
  /// Records that the descriptor belongs to a later connection.
  void mark_closed() { inode_ = 0; }

  /// This many bytes more were given to libzmq.
  void sent(std::size_t bytes) { sent_ += bytes; }
  /// How many bytes the operating system has not taken over yet.
  std::size_t bytes_left() const;
  /// Whether libzmq or the operating system has output that it has not sent yet.
  bool has_unsent() const;
  /// Ends the output: the client reads the end of the stream after all bytes that were taken over.
  void end() const;
  /// Resets the connection and discards its output. libzmq then closes the descriptor.
  void abort() const;

 private:
  void with_socket(void (*act)(int descriptor)) const;

  int descriptor_ = -1;
  ino_t inode_ = 0;         // The inode is 0 if the socket is known to be closed.
  std::uint64_t sent_ = 0;  // bytes given to libzmq, and those that the connection had before
};

}  // namespace ovid::net
