#pragma once

// A protocol on a byte stream, without its sockets. A TcpGateway drives it, or the simulator.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/base/time.hpp"
#include "runtime/gateways/protocol/sentinel.hpp"

namespace ovid::gateways {

/// One connection.
class StreamSession {
 public:
  virtual ~StreamSession() = default;

  virtual bool wants_input() const = 0;
  /// Returns whether receive() can take input that is not wanted yet, in search of its end.
  virtual bool can_read_ahead() const = 0;
  /// Empty bytes mean that the client has closed its side. Complete requests are still answered.
  virtual void receive(std::string_view bytes) = 0;
  /// The client has closed its side, though input may be left. No request waits any longer.
  virtual void hang_up() = 0;
  /// The connection is reset, so the session may drop a request that would only read.
  virtual void lose_client() {}
  /// Takes no more input. Requests that have begun are answered, and waiting ones stop waiting.
  virtual void shut_down() = 0;
  /// The gateway's settings no longer admit the client, so the session ends between two requests.
  virtual void retire() = 0;
  /// Call it after StreamServer::set_passwords(). Returns false if the session was admitted without
  /// any of those passwords, and would not ask again.
  virtual bool review_password() { return true; }

  /// Returns whether the client may be stuck in a write, because the session waits for it to read.
  virtual bool is_blocked() const { return false; }
  /// Makes a blocked session accept any amount of input until the next sent(). If it returns false,
  /// close the connection instead.
  virtual bool unblock() { return false; }

  virtual bool can_run() const = 0;
  /// Starts a bounded number of requests, and may add to output(). Call it inside a turn, after
  /// receive() has got the input that is available and wanted.
  virtual void run(bool has_more_input) = 0;

  virtual std::string_view output() const = 0;
  virtual void sent(std::size_t bytes) = 0;
  /// Returns whether the connection can be closed.
  virtual bool finished() const = 0;
  /// Returns the memory of its requests and replies, including the box's copies of open calls.
  virtual std::size_t buffered_bytes() const = 0;
  /// Returns whether it only waits for the result of one call, which will free its memory.
  virtual bool awaits_result() const { return false; }
  /// Frees memory by refusing the request that is arriving. If it returns false, close the
  /// connection instead.
  virtual bool shed_request() { return false; }
  /// Returns whether newer output supersedes older from now on. Then the socket should queue little
  /// of it, and may be closed before it has arrived.
  virtual bool is_lossy() const { return false; }
};

/// What the sessions of one gateway share. It outlives them. In each turn its driver calls
/// begin_turn(), runs them, and calls end_turn().
class StreamServer {
 public:
  virtual ~StreamServer() = default;

  /// `on_output` is called after each event that may have added to output(), or made can_run() or
  /// finished() true. It must not use the session.
  virtual std::unique_ptr<StreamSession> open(std::uint64_t id, std::function<void()> on_output,
                                              std::string address) = 0;
  /// Returns the bytes for a client that exceeds the limit of connections.
  virtual std::string refuse_connection() = 0;
  /// Any of them is accepted from now on. If there is none, none is required.
  virtual void set_passwords(std::vector<std::string> passwords) = 0;
  /// Another server has taken over the gateway's name. This one still answers its sessions.
  virtual void retire() {}
  /// See Gateway::drain.
  virtual void drain() {}

  virtual void begin_turn(base::Time now) = 0;
  virtual void end_turn() {}
  /// Call it inside a turn.
  virtual void show_members(Sentinel::View view) = 0;
  /// Returns when the next turn is needed.
  virtual base::Time deadline() const = 0;
};

/// Appends like a string, but reserves no spare capacity beyond `size_max`.
inline void append_within(std::string& text, std::string_view more, std::size_t size_max) {
  if (const std::size_t size = text.size() + more.size(); size > text.capacity()) {
    std::string larger;
    larger.reserve(std::max(size, std::min(2 * text.capacity(), size_max)));
    larger.append(text).swap(text);
  }
  text += more;
}

/// A connection may keep a buffer of this size for its next request or reply.
inline constexpr std::size_t kRetainedBufferBytes = std::size_t{8} << 10;

/// Returns the memory that a buffer is charged with, which is none for a retained empty one.
inline std::size_t memory_of(const std::string& buffer) {
  return buffer.capacity() > kRetainedBufferBytes ? buffer.capacity() : buffer.size();
}

/// The input or output of a session.
struct StreamBuffer {
  std::string_view view() const { return std::string_view(bytes).substr(consumed); }
  void consume(std::size_t count) {
    consumed += count;
    if (2 * consumed < bytes.size()) return;
    bytes.erase(0, std::exchange(consumed, 0));
    if (bytes.capacity() > kRetainedBufferBytes + 4 * bytes.size()) bytes.shrink_to_fit();
  }

  std::string bytes;
  std::size_t consumed = 0;
};

/// The duration of this check does not depend on how much of the attempt is correct, or on which
/// password it matches.
inline bool is_password(std::string_view attempt, const std::vector<std::string>& passwords) {
  bool matches = false;
  for (const std::string_view password : passwords) {
    std::size_t difference = attempt.size() ^ password.size();
    for (std::size_t i = 0; i < attempt.size(); ++i)
      difference |= static_cast<unsigned char>(attempt[i] ^ password[i % password.size()]);
    matches |= difference == 0;
  }
  return matches;
}

}  // namespace ovid::gateways
