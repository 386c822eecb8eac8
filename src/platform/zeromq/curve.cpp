#include "platform/zeromq/curve.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "platform/zeromq/now.hpp"

namespace ovid::net {
namespace {

constexpr const char* kZapEndpoint = "inproc://zeromq.zap.01";
constexpr std::size_t kKeyBytes = 32;
constexpr std::size_t kKeyCharacters = 40;
constexpr std::size_t kWarningsMax = 100;
constexpr std::chrono::minutes kWarningPeriod{10};

using KeyText = std::array<char, kKeyCharacters + 1>;

void require_curve() {
  if (!has_curve()) throw base::CannotStart("this libzmq was built without CURVE");
}

std::string z85_of(std::string_view key) {
  KeyText text{};
  if (key.size() == kKeyBytes)
    zmq_z85_encode(text.data(), reinterpret_cast<const std::uint8_t*>(key.data()), kKeyBytes);
  return text.data();
}

}  // namespace

bool has_curve() {
  return zmq_has("curve") != 0;
}

KeyPair generate_key_pair() {
  require_curve();
  KeyText public_key{};
  KeyText secret_key{};
  if (zmq_curve_keypair(public_key.data(), secret_key.data()) != 0) cannot_start(zmq::error_t());
  return {public_key.data(), secret_key.data()};
}

std::optional<KeyPair> key_pair_of(const std::string& secret_key) {
  require_curve();
  KeyText public_key{};
  if (!is_curve_key(secret_key) || zmq_curve_public(public_key.data(), secret_key.c_str()) != 0)
    return std::nullopt;
  return KeyPair{public_key.data(), secret_key};
}

bool is_curve_key(const std::string& text) {
  std::array<char, kKeyBytes> key{};
  return text.size() == kKeyCharacters &&
         zmq_z85_decode(reinterpret_cast<std::uint8_t*>(key.data()), text.c_str()) != nullptr &&
         z85_of({key.data(), key.size()}) == text;
}

void use_curve_client(zmq::socket_t& socket, const KeyPair& own, const std::string& server_key) {
  // Without a valid server key the handshake must fail, not fall back to plaintext.
  socket.set(zmq::sockopt::curve_serverkey,
             is_curve_key(server_key) ? server_key : generate_key_pair().public_key);
  socket.set(zmq::sockopt::curve_publickey, own.public_key);
  socket.set(zmq::sockopt::curve_secretkey, own.secret_key);
}

std::string_view sender_key(zmq::message_t& frame) {
  const char* key = zmq_msg_gets(frame.handle(), "User-Id");
  return key != nullptr ? key : "";
}

HandshakeFailure handshake_failure_of(const MonitorEvent& event) {
  if (event.kind == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) return HandshakeFailure::KeyRejected;
  if (event.kind != ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL) return HandshakeFailure::Other;
  if (event.value == ZMQ_PROTOCOL_ERROR_ZMTP_CRYPTOGRAPHIC) return HandshakeFailure::Undecryptable;
  return event.value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH
             ? HandshakeFailure::MechanismMismatch
             : HandshakeFailure::Other;
}

Authenticator::Authenticator(zmq::context_t& context, std::optional<KeyPair> own,
                             observe::Stream& stream)
    : own_(std::move(own)), stream_(stream) {
  if (!own_) return;
  handler_ = zmq::socket_t(context, zmq::socket_type::rep);
  handler_.set(zmq::sockopt::linger, 0);
  if (!try_bind(handler_, kZapEndpoint)) throw zmq::error_t();
  serve();  // arms the descriptor
}

Authenticator::~Authenticator() {
  if (own_) TEMP_FAILURE_RETRY(zmq_unbind(handler_.handle(), kZapEndpoint));
}

void Authenticator::protect(zmq::socket_t& socket, const std::string& domain) {
  if (!own_) throw base::CannotStart(domain + " has client keys, but this box has no key");
  socket.set(zmq::sockopt::zap_domain, domain);
  socket.set(zmq::sockopt::curve_server, true);
  socket.set(zmq::sockopt::curve_secretkey, server_keys_[domain].value_or(*own_).secret_key);
}

void Authenticator::set_server_key(const std::string& domain, std::optional<KeyPair> key) {
  server_keys_[domain] = std::move(key);
}

void Authenticator::allow(const std::string& domain, const std::vector<std::string>& keys) {
  allowed_[domain] = {keys.begin(), keys.end()};
}

bool Authenticator::admits(const std::string& domain, zmq::message_t& frame) {
  const std::string_view key = sender_key(frame);
  if (!key.empty() && allowed_[domain].contains(key)) return true;
  warn(key.empty()
           ? domain + ": dropped a message without a key"
           : fmt::format("{}: dropped a message: its key {} has been removed", domain, key));
  return false;
}

bool Authenticator::explain(const std::string& domain, const MonitorEvent& event) {
  switch (handshake_failure_of(event)) {
    case HandshakeFailure::KeyRejected:
      return true;  // serve() has logged it
    case HandshakeFailure::MechanismMismatch:
      warn(domain + (own_ ? ": rejected a connection without a key"
                          : ": rejected a connection that uses keys; this node has none"));
      return own_.has_value();
    case HandshakeFailure::Undecryptable:
      warn(domain + ": rejected a connection that expects a different server key");
      return true;
    case HandshakeFailure::Other:
      break;
  }
  return false;
}

void Authenticator::warn(const std::string& text) {
  if (now() >= warnings_expire_) {
    warnings_.clear();
    warnings_expire_ = now() + kWarningPeriod;
  }
  if (warnings_.size() < kWarningsMax && warnings_.insert(text).second)
    stream_.tell(observe::OptionRemark{text});
}

void Authenticator::serve() {
  enum Field : std::uint8_t { Version, Id, Domain, Host, RoutingId, Mechanism, Key, Fields };
  for (zmq::message_t frame; receive(handler_, frame);) {
    std::vector<std::string> request{frame.to_string()};
    while (frame.more() && receive(handler_, frame)) request.push_back(frame.to_string());
    request.resize(Fields);
    const std::string key = z85_of(request[Key]);
    const bool known = request[Mechanism] == "CURVE" && allowed_[request[Domain]].contains(key);
    if (!known)
      warn(fmt::format("{}: rejected a connection from {}: key {} is not authorized",
                       request[Domain], request[Host], key));
    const std::array<std::string_view, 6> reply{"1.0", request[Id], known ? "200" : "400",
                                                "",    key,         ""};
    for (const std::string_view& field : reply) {
      zmq::message_t part(field.data(), field.size());
      send(handler_, part, &field != &reply.back());
    }
  }
}

}  // namespace ovid::net
