#include "runtime/gateways/tls.hpp"

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"

#ifdef OVID_HAS_OPENSSL

#include <array>
#include <cstring>
#include <filesystem>

#include <openssl/err.h>
#include <openssl/pem.h>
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

template <typename Object>
using Owned = std::unique_ptr<Object, void (*)(Object*)>;

/// Keeps OpenSSL from prompting on the terminal.
int no_passphrase(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*data*/) {
  return 0;
}

bool use_certificate_chain(SSL_CTX* context, BIO* pem) {
  const Owned<X509> own(PEM_read_bio_X509_AUX(pem, nullptr, no_passphrase, nullptr), X509_free);
  if (!own || SSL_CTX_use_certificate(context, own.get()) != 1) return false;
  while (const Owned<X509> next{PEM_read_bio_X509(pem, nullptr, no_passphrase, nullptr), X509_free})
    if (SSL_CTX_add1_chain_cert(context, next.get()) != 1) return false;
  return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;  // the end of the file
}

bool use_private_key(SSL_CTX* context, BIO* pem) {
  const Owned<EVP_PKEY> key(PEM_read_bio_PrivateKey(pem, nullptr, no_passphrase, nullptr),
                            EVP_PKEY_free);
  return key && SSL_CTX_use_PrivateKey(context, key.get()) == 1 &&
         SSL_CTX_check_private_key(context) == 1;
}

bool trust_certificates(SSL_CTX* context, BIO* pem) {
  const Owned<STACK_OF(X509_INFO)> items(
      PEM_X509_INFO_read_bio(pem, nullptr, no_passphrase, nullptr),
      [](STACK_OF(X509_INFO) * all) { sk_X509_INFO_pop_free(all, X509_INFO_free); });
  bool has_any = false;
  for (int i = 0; items && i < sk_X509_INFO_num(items.get()); ++i) {
    X509* const certificate = sk_X509_INFO_value(items.get(), i)->x509;
    if (!certificate) continue;
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate) != 1) return false;
    has_any = true;
  }
  return has_any;
}

/// OpenSSL's own reasons for the common mistakes are as vague as "unsupported".
std::string take_pem_error(const std::string& text, const std::string& label) {
  const auto has = [&text](const std::string& part) { return text.find(part) != text.npos; };
  std::string reason = take_tls_error();
  if (!has("-----BEGIN ")) return "it has no BEGIN line (DER and PKCS #12 are not supported)";
  if (!has(label + "-----")) return "it has no " + label;
  if (label == "PRIVATE KEY" && has("ENCRYPTED")) return "it has a passphrase";
  return reason;
}

/// Each certificate has a period of its own, so that a warning can name the one at fault.
std::vector<Validity> periods_along(const std::string& path, const Certificates& chain) {
  std::vector<Validity> periods;
  for (const Certificate& each : chain)
    periods.push_back(chain_validity(
        periods.empty() ? path : fmt::format("{} for the authority {}", path, each.subject),
        {each}));
  if (!chain.empty()) periods.front().has_purpose = chain.front().is_for_servers;
  return periods;
}

/// A memory BIO never shrinks, so one that has held more than this is replaced.
constexpr std::size_t kRetainedBioBytes = std::size_t{4} << 10;

}  // namespace

bool has_tls() {
  return true;
}

Tls load_tls(const config::Gateway& gateway, const std::string& directory, const ReadPem& read,
             Validity::Time now) {
  if (gateway.tls_cert_file.empty()) return {};
  Tls tls{TlsContext(SSL_CTX_new(TLS_server_method()), SSL_CTX_free)};
  SSL_CTX* const context = tls.context.get();
  if (!context) throw base::CannotStart("cannot set up TLS: " + take_tls_error());
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  const auto path_of = [&directory](const std::string& file) -> std::string {
    return std::filesystem::path(directory) / file;
  };
  const auto load = [&](const std::string& file, const char* label, const char* expected,
                        bool (*use)(SSL_CTX*, BIO*)) {
    const std::string path = path_of(file);
    std::string text = read(path);
    const Owned<BIO> pem(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_vfree);
    ERR_clear_error();
    if (!pem || !use(context, pem.get()))
      throw base::CannotStart(fmt::format("cannot use {}: {}; expected {} in PEM", path,
                                          take_pem_error(text, label), expected));
    return text;
  };
  const std::string chain =
      load(gateway.tls_cert_file, "CERTIFICATE", "a certificate chain", use_certificate_chain);
  tls.periods = periods_along(path_of(gateway.tls_cert_file), certificates_in(chain));
  load(gateway.tls_key_file, "PRIVATE KEY", "the certificate's unencrypted key", use_private_key);
  if (gateway.tls_client_ca_file.empty()) return tls;
  const std::string authorities =
      load(gateway.tls_client_ca_file, "CERTIFICATE", "certificates", trust_certificates);
  tls.periods.push_back(
      authority_validity(path_of(gateway.tls_client_ca_file), certificates_in(authorities), now));
  // An intermediate authority is trusted without its root, which would admit its siblings too.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  return tls;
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
  if (bytes.size() > kRetainedBioBytes && BIO_ctrl_pending(SSL_get_rbio(ssl_.get())) == 0)
    SSL_set0_rbio(ssl_.get(), BIO_new(BIO_s_mem()));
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

bool TlsStream::is_admitted_by(const TlsContext& context) const {
  if (!context || context.get() == SSL_get_SSL_CTX(ssl_.get()) ||
      SSL_CTX_get_verify_mode(context.get()) == SSL_VERIFY_NONE)
    return true;
  const Owned<X509> client(SSL_get_peer_certificate(ssl_.get()), X509_free);
  const Owned<X509_STORE_CTX> check(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  if (!client || !check ||
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context.get()), client.get(),
                          SSL_get_peer_cert_chain(ssl_.get())) != 1)
    return false;
  X509_STORE_CTX_set_default(check.get(), "ssl_client");
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME);
  const bool is_trusted = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  return is_trusted;
}

void TlsStream::take_output() {
  BIO* const written = SSL_get_wbio(ssl_.get());
  const std::size_t count = BIO_ctrl_pending(written);
  output.resize(output.size() + count);
  BIO_read(written, &output[output.size() - count], static_cast<int>(count));
  if (count > kRetainedBioBytes) SSL_set0_wbio(ssl_.get(), BIO_new(BIO_s_mem()));
}

}  // namespace ovid::gateways

#else

namespace ovid::gateways {

bool has_tls() {
  return false;
}

Tls load_tls(const config::Gateway& gateway, const std::string& /*directory*/,
             const ReadPem& /*read*/, Validity::Time /*now*/) {
  if (gateway.tls_cert_file.empty()) return {};
  throw base::CannotStart("TLS needs a build with OpenSSL (libssl-dev)");
}

// Without a context, no stream is ever made.
TlsStream::TlsStream(const TlsContext& /*context*/) {}
std::string TlsStream::receive(std::string_view /*bytes*/) {
  return {};
}
void TlsStream::send(std::string_view /*plaintext*/) {}
void TlsStream::close() {}
bool TlsStream::is_admitted_by(const TlsContext& /*context*/) const {
  return false;
}

}  // namespace ovid::gateways

#endif
