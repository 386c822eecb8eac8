#include "runtime/gateways/x509.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <ctime>
#include <memory>

#include <arpa/inet.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <strings.h>

#ifdef OVID_HAS_OPENSSL
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#endif

namespace ovid::gateways {
namespace {

/// Automatic renewal usually happens with a third of the lifetime or 30 days left, and should not
/// cause a warning.
Validity::Time warning_time(const Certificate& certificate) {
  constexpr std::chrono::seconds kNoticeMax = std::chrono::days{21};
  const std::chrono::seconds lifetime = certificate.not_after - certificate.not_before;
  return certificate.not_after - std::min(lifetime / 4, kNoticeMax);
}

}  // namespace

std::string utc_text(Validity::Time time) {
  return fmt::format("{:%Y-%m-%d %H:%M} UTC",
                     fmt::gmtime(static_cast<std::time_t>(time.time_since_epoch().count())));
}

std::string Validity::warning(Time time) const {
  const auto describe = [this](const char* what, Time when) {
    return fmt::format("the certificate in {} {} {}", place, what, utc_text(when));
  };
  if (!has_purpose)
    return fmt::format("the certificate in {} is not for servers (extendedKeyUsage)", place);
  if (time > not_after) return describe("expired on", not_after);
  if (time < not_before) return describe("is not valid before", not_before);
  return time > warn_after ? describe("expires on", not_after) : "";
}

bool Certificate::covers(const std::string& host) const {
  const std::size_t dot = host.find('.');
  const std::string wildcard = dot == host.npos ? host : "*" + host.substr(dot);
  return std::ranges::any_of(names, [&](const std::string& name) {
    return strcasecmp(name.c_str(), host.c_str()) == 0 ||
           strcasecmp(name.c_str(), wildcard.c_str()) == 0;
  });
}

Validity chain_validity(const std::string& path, const Certificates& chain) {
  Validity all{path};
  for (const Certificate& each : chain) {
    all.not_before = std::max(all.not_before, each.not_before);
    all.not_after = std::min(all.not_after, each.not_after);
    all.warn_after = std::min(all.warn_after, warning_time(each));
  }
  return all;
}

Validity authority_validity(const std::string& path, Certificates authorities, Validity::Time now) {
  if (authorities.empty()) return {path};
  std::ranges::sort(authorities, {}, &Certificate::not_before);
  Validity any = chain_validity(path, {authorities.front()});
  for (const Certificate& each : authorities) {
    const bool follows_gap = each.not_before > any.not_after;
    if (each.not_after <= any.not_after || (follows_gap && any.not_after >= now)) continue;
    any = {path, follows_gap ? each.not_before : any.not_before, each.not_after,
           warning_time(each)};
  }
  return any;
}

#ifdef OVID_HAS_OPENSSL

namespace {

Validity::Time asn1_time(const ASN1_TIME* time) {
  std::tm fields{};
  ASN1_TIME_to_tm(time, &fields);
  return Validity::Time(std::chrono::seconds(timegm(&fields)));
}

std::string asn1_bytes(const ASN1_STRING* string) {
  if (!string) return {};
  const unsigned char* const bytes = ASN1_STRING_get0_data(string);
  return {bytes, bytes + ASN1_STRING_length(string)};
}

std::string distinguished_name(const X509_NAME* name) {
  std::array<char, 1024> text{};
  X509_NAME_oneline(name, text.data(), static_cast<int>(text.size()));
  return text.data();
}

std::vector<std::string> certified_names(const X509* certificate) {
  const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> alternatives(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::vector<std::string> names;
  std::array<char, 256> text{};
  for (int i = 0; i < sk_GENERAL_NAME_num(alternatives.get()); ++i) {
    int type = 0;
    const void* value =
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(alternatives.get(), i), &type);
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const std::string bytes = asn1_bytes(static_cast<const ASN1_STRING*>(value));
    const bool is_ipv4 = bytes.size() == sizeof(in_addr);
    if (type == GEN_DNS)
      names.push_back(bytes);
    else if (is_ipv4 || bytes.size() == sizeof(in6_addr))
      names.emplace_back(inet_ntop(is_ipv4 ? AF_INET : AF_INET6, bytes.data(), text.data(),
                                   static_cast<socklen_t>(text.size())));
  }
  if (names.empty() && X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                                 text.data(), static_cast<int>(text.size())) > 0)
    names.emplace_back(text.data());
  return names;
}

using OwnedX509 = std::unique_ptr<X509, void (*)(X509*)>;

std::string der_of(X509* certificate) {
  std::vector<unsigned char> bytes(
      static_cast<std::size_t>(std::max(i2d_X509(certificate, nullptr), 0)));
  unsigned char* end = bytes.data();
  if (bytes.empty() || i2d_X509(certificate, &end) < 0) throw std::bad_alloc();
  return {bytes.begin(), bytes.end()};
}

OwnedX509 x509_of(const std::string& der) {
  const std::vector<unsigned char> bytes(der.begin(), der.end());
  const unsigned char* next = bytes.data();
  return {d2i_X509(nullptr, &next, static_cast<long>(bytes.size())), X509_free};
}

}  // namespace

bool Certificate::is_signed_by(const Certificate& signer) const {
  if (issuer != signer.subject || (!issuer_serial.empty() && issuer_serial != signer.serial))
    return false;
  const OwnedX509 own = x509_of(der);
  const OwnedX509 other = x509_of(signer.der);
  EVP_PKEY* const key = other ? X509_get0_pubkey(other.get()) : nullptr;
  const bool is_signed = own && key && X509_verify(own.get(), key) == 1;
  ERR_clear_error();
  return is_signed;
}

Certificates certificates_in(const std::string& pem) {
  const std::unique_ptr<BIO, void (*)(BIO*)> input(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_vfree);
  if (!input) throw std::bad_alloc();
  std::string passphrase;  // Without one, OpenSSL might prompt on the terminal.
  Certificates all;
  while (const OwnedX509 each{
      PEM_read_bio_X509_AUX(input.get(), nullptr, nullptr, passphrase.data()), X509_free})
    all.push_back(
        {.der = der_of(each.get()),
         .subject = distinguished_name(X509_get_subject_name(each.get())),
         .issuer = distinguished_name(X509_get_issuer_name(each.get())),
         .issuer_key_id = asn1_bytes(X509_get0_authority_key_id(each.get())),
         .issuer_serial = asn1_bytes(X509_get0_authority_serial(each.get())),
         .serial = asn1_bytes(X509_get0_serialNumber(each.get())),
         .public_key = asn1_bytes(X509_get0_pubkey_bitstr(each.get())),
         .names = certified_names(each.get()),
         .not_before = asn1_time(X509_get0_notBefore(each.get())),
         .not_after = asn1_time(X509_get0_notAfter(each.get())),
         .is_for_servers = (X509_get_extended_key_usage(each.get()) & XKU_SSL_SERVER) != 0});
  ERR_clear_error();
  return all;
}

#else

bool Certificate::is_signed_by(const Certificate& /*signer*/) const {
  return false;
}

Certificates certificates_in(const std::string& /*pem*/) {
  return {};
}

#endif

}  // namespace ovid::gateways
