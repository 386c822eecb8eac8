#pragma once

// TLS for the Redis gateway, by OpenSSL. It works on bytes, so it never waits for a socket.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "ovid/config/configuration.hpp"

struct ssl_st;
struct ssl_ctx_st;

namespace ovid::gateways {

bool has_tls();

using TlsContext = std::shared_ptr<ssl_ctx_st>;
using ReadPem = std::function<std::string(const std::string& path)>;
/// Loads the gateway's files. Null if it has no certificate. Throws base::CannotStart.
TlsContext load_tls(const config::Gateway& gateway, const std::string& directory,
                    const ReadPem& read);

/// The server's side of one connection.
class TlsStream {
 public:
  explicit TlsStream(const TlsContext& context);

  /// Returns the plaintext that is complete with these bytes.
  std::string receive(std::string_view bytes);
  /// These add to `output`.
  void send(std::string_view plaintext);
  void close();

  std::string output;  ///< for the socket; the caller removes what it has written
  bool is_established = false;
  bool has_ended = false;  ///< no more input will be taken
  std::string error;       ///< why, unless the client has closed properly

 private:
  void take_output();

  std::shared_ptr<ssl_st> ssl_;
};

}  // namespace ovid::gateways
