#pragma once

// Sends operator requests to any number of boxes concurrently. It connects on demand, keeps its
// connections, tries every address and key of a box, and never sends a request twice.

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ovid/base/time.hpp"
#include "platform/zeromq/epoll.hpp"
#include "platform/zeromq/membership.hpp"
#include "platform/zeromq/operator_protocol.hpp"
#include "platform/zeromq/resolver.hpp"
#include "platform/zeromq/zmq.hpp"

namespace ovid::net {

/// In the order of the steps of a request.
enum class RequestError : std::uint8_t {
  None,
  TooLarge,
  ResolverFailed,
  NoSuchName,
  NoRoute,
  ConnectTimeout,
  Refused,
  NoHandshake,        ///< a wrong server key, a stalled process, or another protocol
  MechanismMismatch,  ///< only one side uses keys
  KeyRejected,
  OtherVersion,
  NotServed,  ///< the node does not serve this topic
  ConnectionLost,
  ReplyTimeout,
};
/// For example "connection refused".
const char* text_of(RequestError error);

struct Response {
  std::uint64_t id = 0;  ///< as returned by send()
  std::string box;
  RequestError error = RequestError::None;
  std::string body{};

  bool ok() const { return error == RequestError::None; }
  /// False if the request has certainly had no effect.
  bool maybe_delivered() const { return ok() || error >= RequestError::ConnectionLost; }
};

/// Used by one thread at a time. The context is borrowed.
class OperatorClient {
 public:
  /// `step_timeout` limits each name lookup, TCP connect and handshake.
  OperatorClient(zmq::context_t& context, std::optional<KeyPair> key,
                 base::Duration step_timeout = std::chrono::seconds(2));
  ~OperatorClient();

  /// Does not block. Exactly one response follows, within `timeout`.
  std::uint64_t send(const Member& box, std::string request, base::Duration timeout,
                     Topic topic = Topic::Command);
  /// The next response; nullopt if none arrives within `wait`, which may be zero.
  std::optional<Response> receive(base::Duration wait);
  /// Sends to all boxes, and waits for their responses, which are in the order of `boxes`.
  std::vector<Response> ask(const std::vector<Member>& boxes, const std::string& request,
                            base::Duration timeout, Topic topic = Topic::Command);
  /// Closes the connections that have no open request.
  void close_idle_connections();

  // For a Source: when either is due, call receive({}) until it returns nullopt.
  int descriptor() const { return epoll_.descriptor(); }
  base::Time deadline() const;

 private:
  class Channel;
  void advance();
  void sleep_until(base::Time end);

  zmq::context_t& context_;
  const std::optional<KeyPair> key_;
  const base::Duration step_timeout_;
  Epoll epoll_;
  Resolver resolver_;
  std::vector<std::unique_ptr<Channel>> channels_;
  std::deque<Response> responses_;
  std::uint64_t last_id_ = 0;
};

}  // namespace ovid::net
