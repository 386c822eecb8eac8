#pragma once

// The REQ and DEALER clients of one gateway, without the socket: turns requests into calls, and
// results into replies in the order of each client's requests. Each line is one message:
//
//   request  = [envelope] body
//   reply    = [envelope] body
//   error    = [envelope] "error" ("not-executed" / "unknown") reason
//   envelope = *frame empty-frame

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/gateways/protocol/caller.hpp"

namespace ovid::gateways {

/// A client has a session while it has unanswered requests. The driver names clients, and calls
/// disconnect() before it gives a name to another connection.
class ZmqSessions {
 public:
  using Frames = std::vector<std::string_view>;
  /// Later: offer this reply again at the next flush. Gone: as disconnect().
  enum class Sent : std::uint8_t { Yes, Later, Gone };
  /// Must not use the sessions.
  using Send = std::function<Sent(const std::string& client, const Frames& reply)>;

  /// Borrows `calls`.
  ZmqSessions(cluster::Calls& calls, std::string agent, std::function<void(std::string)> warn);
  ZmqSessions(const ZmqSessions&) = delete;
  ZmqSessions& operator=(const ZmqSessions&) = delete;

  /// A request has at least one frame.
  void receive(const std::string& client, const Frames& frames);
  /// Discards the client's requests and replies. Calls in progress may still take effect.
  void disconnect(const std::string& client);
  bool has_session(const std::string& client) const { return sessions_.contains(client); }
  /// Refuses all later requests.
  void shut_down() { stopping_ = true; }
  /// Whether a request has yet to be answered.
  bool has_requests() const;

  bool can_run() const;
  /// Starts the waiting requests, and ends the sessions that are over. Call it inside a turn.
  void run();
  /// Returns whether replies are left for later.
  bool flush(const Send& send);

 private:
  struct Request {
    std::vector<std::string> envelope{};
    std::string body{};
    std::optional<cluster::Result> result{};  // set on arrival if it is refused
    std::size_t bytes = 0;                    // its share of buffered_
  };
  /// Each request passes through the three queues.
  struct Session {
    explicit Session(ZmqSessions& owner);
    bool can_start() const { return !waiting.empty() && done.empty() && caller.has_room(); }
    void collect_results();

    base::Fifo<Request> waiting;
    base::Fifo<Request> started;
    base::Fifo<Request> done;
    std::size_t buffered = 0;  // the bytes of all three
    bool gone = false;
    Caller caller;
  };

  static Request parse(const Frames& frames);
  void charge(Session& session, Request& request, std::size_t bytes);

  cluster::Calls& calls_;
  const std::string agent_;
  const std::function<void(std::string)> warn_;
  std::size_t buffered_ = 0;  // the sum over all sessions
  bool stopping_ = false;
  std::map<std::string, Session> sessions_;
};

}  // namespace ovid::gateways
