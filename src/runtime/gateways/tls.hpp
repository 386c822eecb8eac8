#pragma once

// TLS for gateways, by OpenSSL. It works on bytes, so it never waits for a socket.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "runtime/gateways/x509.hpp"

struct ssl_st;
struct ssl_ctx_st;

namespace ovid::gateways {

bool has_tls();

using TlsContext = std::shared_ptr<ssl_ctx_st>;
struct Tls {
  TlsContext context{};  ///< null without TLS
  /// Each certificate of the chain has one, and the client authorities share the last.
  std::vector<Validity> periods{};
};
using ReadPem = std::function<std::string(const std::string& path)>;
/// Loads the gateway's files, if it has a certificate. If the client authorities' periods have a
/// gap, `now` selects one. Throws base::CannotStart.
Tls load_tls(const config::Gateway& gateway, const std::string& directory, const ReadPem& read,
             Validity::Time now);

/// The server's side of one connection.
class TlsStream {
 public:
  explicit TlsStream(const TlsContext& context);

  /// Returns the plaintext that is complete with these bytes.
  std::string receive(std::string_view bytes);
  /// These add to `output`.
  void send(std::string_view plaintext);
  void close();
  /// Returns whether a gateway with this context would accept the client of an established stream.
  /// Dates are ignored, as they are for any connection that is open.
  bool is_admitted_by(const TlsContext& context) const;

  std::string output;  ///< for the socket; the caller removes what it has written
  bool is_established = false;
  bool has_ended = false;  ///< no more input will be taken
  std::string error;       ///< why, unless the client has closed properly

 private:
  void take_output();

  std::shared_ptr<ssl_st> ssl_;
};

}  // namespace ovid::gateways
