#include "runtime/server/security/certificate.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <sstream>
#include <tuple>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "platform/os/files.hpp"
#include "platform/os/temporary.hpp"
#include "platform/zeromq/curve.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kCertificateBytesMax = std::size_t{16} << 20;

/// Errors never quote the file, which may contain a secret.
std::string read_certificate_field(const std::string& path, std::string_view field) {
  std::string text = read_key_text(path);
  std::erase_if(text,
                [](char c) { return std::string_view(" \"'").find(c) != std::string_view::npos; });
  const std::string prefix = fmt::format("{}=", field);
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with(prefix) && net::is_curve_key(line.substr(prefix.size())))
      return line.substr(prefix.size());
  if (field == "secret-key" && path.ends_with(kPublicSuffix))
    throw base::CannotStart(
        fmt::format("{0} has no valid secret-key; .key files are public, use {0}_secret", path));
  throw base::CannotStart(
      fmt::format("{} is not a ZeroMQ certificate with a valid {}", path, field));
}

std::string public_fields(const net::KeyPair& keys) {
  return fmt::format("metadata\ncurve\n    public-key = \"{}\"\n", keys.public_key);
}

}  // namespace

std::string read_key_text(const std::string& path) {
  std::string bytes;
  if (const std::string error = read_file(path, bytes, kCertificateBytesMax); !error.empty())
    throw base::CannotStart(fmt::format("cannot read {}: {}", path, error));
  return key_text(bytes);
}

std::string key_text(std::string_view bytes) {
  std::string text;
  for (const char each : as_utf8(bytes)) {
    const bool starts_line = text.empty() || text.back() == '\n';
    if ((each > ' ' && each <= '~') || (each == ' ' && !starts_line)) text += each;
    if ((each == '\n' || each == '\r') && !starts_line) text += '\n';
  }
  return text;
}

std::string read_public_key(const std::string& path) {
  return read_certificate_field(path, "public-key");
}

net::KeyPair read_key_pair(const std::string& path) {
  return net::key_pair_of(read_certificate_field(path, "secret-key")).value();
}

std::string secret_certificate(const net::KeyPair& keys) {
  return fmt::format(
      "# ZeroMQ CURVE secret certificate. Keep it private.\n{}    secret-key = \"{}\"\n",
      public_fields(keys), keys.secret_key);
}

void write_certificates(const std::string& stem, const net::KeyPair& keys) {
  using std::filesystem::perms;
  replace_with_mode(stem + kSecretSuffix, secret_certificate(keys), kOwnerOnly);
  replace_with_mode(stem + kPublicSuffix,
                    "# ZeroMQ CURVE public certificate.\n" + public_fields(keys),
                    kOwnerOnly | perms::group_read | perms::others_read);
}

void replace_with_mode(const std::string& path, std::string_view bytes,
                       std::filesystem::perms mode) {
  const auto [draft, file] = create_unique_file(path + ".");
  // Keeps the owner if that is permitted: a service may run as another user than this command.
  if (struct stat old{}; file && stat(path.c_str(), &old) == 0)
    std::ignore = fchown(file.number(), old.st_uid, old.st_gid);
  if (!file || fchmod(file.number(), static_cast<mode_t>(mode)) != 0 ||
      !disk::write_all(file, bytes) || fsync(file.number()) != 0 ||
      std::rename(draft.c_str(), path.c_str()) != 0) {
    const std::string error = std::strerror(errno);
    if (file) unlink(draft.c_str());
    throw base::CannotStart(fmt::format("cannot write {}: {}", path, error));
  }
  sync_parent(path);
}

bool may_exist(const std::string& path) {
  struct stat status {};
  return lstat(path.c_str(), &status) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

}  // namespace ovid::app
