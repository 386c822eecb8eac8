#pragma once

// What the X.509 certificates of a PEM file say, as plain values. Gateways warn of their dates, and
// a rollout compares them with those of the hosts. Nothing in these values is secret.

#include <chrono>
#include <string>
#include <vector>

namespace ovid::gateways {

/// The period in which clients can connect with one certificate, or with those of one file.
struct Validity {
  using Time = std::chrono::sys_seconds;
  static Time now() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  }

  bool includes(Time time) const { return has_purpose && not_before <= time && time <= not_after; }
  /// Returns an empty string unless the period excludes `time`, or `warn_after` has passed.
  std::string warning(Time time) const;

  std::string place;  ///< The file's path, and for an intermediate also its name.
  Time not_before = Time::min();
  Time not_after = Time::max();
  Time warn_after = Time::max();
  bool has_purpose = true;  ///< False for a server's certificate that is only for clients.
};

std::string utc_text(Validity::Time time);

struct Certificate {
  /// Returns whether the signer is the issuer that this certificate names, and has signed it.
  bool is_signed_by(const Certificate& signer) const;
  bool is_self_signed() const { return is_signed_by(*this); }
  /// Returns whether a client accepts the certificate for this host name or IP address.
  bool covers(const std::string& host) const;
  bool operator==(const Certificate&) const = default;

  std::string der;  ///< The whole certificate.
  std::string subject;
  std::string issuer;
  std::string issuer_key_id;  ///< Its authority key identifier, which may be empty.
  std::string issuer_serial;  ///< The serial number in that identifier, which may be empty.
  std::string serial;
  std::string public_key;
  /// Its DNS names and IP addresses, or its common name if it has none.
  std::vector<std::string> names;
  Validity::Time not_before;
  Validity::Time not_after;
  bool is_for_servers = true;  ///< Its extended key usage, if it has one, includes TLS servers.
};
using Certificates = std::vector<Certificate>;

/// Returns the certificates up to the first malformed one, and none in a build without TLS.
Certificates certificates_in(const std::string& pem);

/// Clients need every certificate of the chain.
Validity chain_validity(const std::string& path, const Certificates& chain);
/// Clients need one of the authorities, and a bundle often keeps those that have been replaced. If
/// their periods leave gaps, this returns the first period that has not ended, or else the last.
Validity authority_validity(const std::string& path, Certificates authorities, Validity::Time now);

}  // namespace ovid::gateways
