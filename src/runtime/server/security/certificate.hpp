#pragma once

// Key files in ZeroMQ's certificate format, as CZMQ and pyzmq read and write them: STEM.key has the
// public key, and STEM.key_secret both. These functions throw base::CannotStart.

#include <filesystem>
#include <string>
#include <string_view>

#include "platform/zeromq/membership.hpp"

namespace ovid::app {

inline constexpr const char* kPublicSuffix = ".key";
inline constexpr const char* kSecretSuffix = ".key_secret";
/// Ends the stem of the key that a rotation replaces.
inline constexpr const char* kPreviousSuffix = ".previous";
inline constexpr auto kOwnerOnly =
    std::filesystem::perms::owner_read | std::filesystem::perms::owner_write;

inline std::string box_stem(const std::string& directory, const std::string& box) {
  return directory + "/box-" + box;
}

inline std::string gateway_stem(const std::string& directory, const std::string& gateway) {
  return directory + "/gateway-" + gateway;
}

/// The printable ASCII characters of a key file or a PEM file, in lines that are neither empty nor
/// indented. Whatever else editors, web pages and concatenation add is not part of either format.
std::string key_text(std::string_view bytes);
std::string read_key_text(const std::string& path);
std::string read_public_key(const std::string& path);
net::KeyPair read_key_pair(const std::string& path);
/// The contents of STEM.key_secret.
std::string secret_certificate(const net::KeyPair& keys);
void write_certificates(const std::string& stem, const net::KeyPair& keys);

/// Atomic and durable. The file never has wider permissions than `mode`.
void replace_with_mode(const std::string& path, std::string_view bytes,
                       std::filesystem::perms mode);
/// True also if that cannot be determined, so that reading the path reports the error.
bool may_exist(const std::string& path);

}  // namespace ovid::app
