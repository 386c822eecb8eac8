#pragma once

// CURVE keys, and the ZAP handler (rfc.zeromq.org/spec/27) that all listeners of a process share.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/observe/stream.hpp"
#include "platform/zeromq/membership.hpp"
#include "platform/zeromq/monitor.hpp"

namespace ovid::net {

/// What CURVE adds to a frame; ZMQ_MAXMSGSIZE must allow for it.
inline constexpr int kCurveOverheadBytes = 33;

/// False if libzmq was built without CURVE.
bool has_curve();
/// Throws CannotStart unless has_curve().
KeyPair generate_key_pair();
/// Nullopt if the text is not a key. Throws like generate_key_pair().
std::optional<KeyPair> key_pair_of(const std::string& secret_key);
bool is_curve_key(const std::string& text);
/// Applies to the connections that the socket makes from now on.
void use_curve_client(zmq::socket_t& socket, const KeyPair& own, const std::string& server_key);
/// The authenticated public key of a frame's sender; empty if there is none. Routing ids have none.
std::string_view sender_key(zmq::message_t& frame);

/// Why a handshake failed, as far as a socket monitor can tell.
enum class HandshakeFailure : std::uint8_t { Other, KeyRejected, MechanismMismatch, Undecryptable };
inline constexpr int kHandshakeFailureEvents = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                                               ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                                               ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
HandshakeFailure handshake_failure_of(const MonitorEvent& event);

/// At most one with a key pair in a context. It must outlive the sockets that it protects: without
/// a handler, libzmq accepts every key. A domain names a listener in the log: "gateway api".
class Authenticator {
 public:
  Authenticator(zmq::context_t& context, std::optional<KeyPair> own, observe::Stream& stream);
  ~Authenticator();

  bool has_key() const { return own_.has_value(); }
  /// Makes the socket a CURVE server; call it before binding. Throws CannotStart unless has_key().
  void protect(zmq::socket_t& socket, const std::string& domain);
  /// The key that protect() will use for a domain; nullopt: that of the process.
  void set_server_key(const std::string& domain, std::optional<KeyPair> key);
  /// Replaces the client keys of a domain.
  void allow(const std::string& domain, const std::vector<std::string>& keys);
  /// Check every message, because a connection outlives the removal of its key. Logs a refusal.
  bool admits(const std::string& domain, zmq::message_t& frame);
  /// Logs a listener's failed handshake if keys are the cause; false otherwise.
  bool explain(const std::string& domain, const MonitorEvent& event);
  /// Logs each distinct text once in ten minutes, and at most 100 of them.
  void warn(const std::string& text);

  /// Edge-triggered. Requires has_key().
  int descriptor() { return handler_.get(zmq::sockopt::fd); }
  /// Answers the pending handshakes.
  void serve();

 private:
  const std::optional<KeyPair> own_;
  observe::Stream& stream_;
  zmq::socket_t handler_;
  std::map<std::string, std::set<std::string, std::less<>>> allowed_;  // by domain
  std::map<std::string, std::optional<KeyPair>> server_keys_;          // by domain
  std::set<std::string> warnings_;
  base::Time warnings_expire_{};
};

}  // namespace ovid::net
