#include "gateways/tls.hpp"

#include "core/base/cannot_start.hpp"

#ifdef OVID_HAS_OPENSSL

#include <array>
#include <cstring>
#include <filesystem>

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

namespace ovid::gateways {
namespace {

std::string take_tls_error() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  const char* const reason = ERR_GET_LIB(code) == ERR_LIB_SYS ? std::strerror(ERR_GET_REASON(code))
                                                              : ERR_reason_error_string(code);
  return reason ? reason : "unknown error";
}

}  // namespace

bool has_tls() {
  return true;
}

TlsContext load_tls(const config::Gateway& gateway, const std::string& directory) {
  if (gateway.tls_cert_file.empty()) return nullptr;
  TlsContext owner(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  SSL_CTX* const context = owner.get();
  if (!context) throw base::CannotStart("cannot set up TLS: " + take_tls_error());
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });  // no prompt
  const auto load = [&](const std::string& file, const char* expected, const auto& use) {
    const std::string path = std::filesystem::path(directory) / file;
    if (!use(path.c_str()))
      throw base::CannotStart(
          fmt::format("cannot use {}: {}; expected {} in PEM", path, take_tls_error(), expected));
  };
  load(gateway.tls_cert_file, "a certificate chain",
       [&](const char* path) { return SSL_CTX_use_certificate_chain_file(context, path) == 1; });
  load(gateway.tls_key_file, "the certificate's unencrypted key", [&](const char* path) {
    return SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM) == 1 &&
           SSL_CTX_check_private_key(context) == 1;
  });
  if (gateway.tls_client_ca_file.empty()) return owner;
  load(gateway.tls_client_ca_file, "certificates", [&](const char* path) {
    return SSL_CTX_load_verify_locations(context, path, nullptr) == 1;
  });
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  return owner;
}

TlsStream::TlsStream(const TlsContext& context) : ssl_(SSL_new(context.get()), SSL_free) {
  if (!ssl_) throw std::bad_alloc();
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_accept_state(ssl_.get());
}

std::string TlsStream::receive(std::string_view bytes) {
  ERR_clear_error();
  BIO_write(SSL_get_rbio(ssl_.get()), bytes.data(), static_cast<int>(bytes.size()));
  std::string plaintext;
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
  for (std::size_t count = 0; SSL_read_ex(ssl_.get(), record.data(), record.size(), &count) == 1;)
    plaintext.append(record.data(), count);
  const int reason = SSL_get_error(ssl_.get(), 0);
  has_ended = reason != SSL_ERROR_WANT_READ;
  if (has_ended && reason != SSL_ERROR_ZERO_RETURN) error = take_tls_error();
  is_established |= SSL_is_init_finished(ssl_.get()) == 1;
  take_output();
  return plaintext;
}

void TlsStream::send(std::string_view plaintext) {
  if (error.empty() &&
      SSL_write(ssl_.get(), plaintext.data(), static_cast<int>(plaintext.size())) <= 0)
    error = take_tls_error();
  take_output();
}

void TlsStream::close() {
  if (is_established && error.empty()) SSL_shutdown(ssl_.get());
  take_output();
}

void TlsStream::take_output() {
  BIO* const written = SSL_get_wbio(ssl_.get());
  const std::size_t count = BIO_ctrl_pending(written);
  output.resize(output.size() + count);
  BIO_read(written, &output[output.size() - count], static_cast<int>(count));
}

}  // namespace ovid::gateways

#else

namespace ovid::gateways {

bool has_tls() {
  return false;
}

TlsContext load_tls(const config::Gateway& gateway, const std::string& /*directory*/) {
  if (gateway.tls_cert_file.empty()) return nullptr;
  throw base::CannotStart("TLS needs a build with OpenSSL (libssl-dev)");
}

// Without a context, no stream is ever made.
TlsStream::TlsStream(const TlsContext& /*context*/) {}
std::string TlsStream::receive(std::string_view /*bytes*/) {
  return {};
}
void TlsStream::send(std::string_view /*plaintext*/) {}
void TlsStream::close() {}

}  // namespace ovid::gateways

#endif
