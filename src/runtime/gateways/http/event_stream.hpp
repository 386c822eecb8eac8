#pragma once

// The answers of waiting and streaming queries, and how a response carries them as server-sent
// events.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/gateways/http/response.hpp"

namespace ovid::gateways::http {

/// What one read of a query has returned. All listeners of the query share it.
struct Answer {
  enum class Kind : std::uint8_t {
    Result,
    NotYet,
    Unavailable,  ///< The read has failed, and another may succeed.
    Problem,
  };

  Answer(cluster::Result returned, int not_yet_status);

  cluster::Result result;
  Kind kind = Kind::Problem;
  std::string event;  ///< as one chunk of a response
};

/// The body of one response. It sends the bytes of shared answers without copying them, and holds
/// at most two: the one that it is sending, and the latest.
class EventStream {
 public:
  /// Only HTTP/1.1 has chunks.
  explicit EventStream(bool is_chunked) : is_chunked_(is_chunked) {}

  /// The answer replaces any that has not begun to be sent. It is dropped if it repeats the latest
  /// event.
  void offer(std::shared_ptr<const Answer> answer);
  /// The problem follows the event that is being sent, and ends the response.
  void end(const Response& problem);
  std::string_view output() const { return unsent_.empty() ? std::string_view(ending_) : unsent_; }
  void sent(std::size_t bytes);
  /// Returns this stream's share of the memory of its answers.
  std::size_t buffered_bytes() const;

  /// Returns a comment, which may be sent while output() is empty. No blank line follows it,
  /// because some clients would take that for an event.
  std::string heartbeat() const;

 private:
  std::string_view framed(std::string_view chunk) const;
  void begin_next();

  bool is_chunked_;
  std::shared_ptr<const Answer> current_;
  std::string_view unsent_;  // points into current_
  std::shared_ptr<const Answer> next_;
  std::string ending_;  // what is left to send of the problem
};

/// Returns whether the value of an Accept header prefers server-sent events to JSON.
bool prefers_event_stream(std::string_view accept);

}  // namespace ovid::gateways::http
