#include "runtime/server/security/password_file.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kPasswordBytesMax = 1024;

/// Besides the space. Text that was pasted from a web page or a document often has them.
constexpr std::array<std::string_view, 15> kInvisibleCharacters{
    "\t",     "\x1a",   "\u00a0", "\u00ad", "\u2009", "\u200b", "\u200c", "\u200d",
    "\u200e", "\u200f", "\u202f", "\u2060", "\u3000", "\ufeff", {"\0", 1}};

std::string first_line(std::string_view text) {
  return std::string(text.substr(0, text.find_first_of("\r\n")));
}

std::string visible_part(std::string_view line) {
  const auto trim = [&line](std::string_view blank) {
    if (line.starts_with(blank)) line.remove_prefix(blank.size());
    if (line.ends_with(blank)) line.remove_suffix(blank.size());
  };
  for (std::size_t size = 0; size != line.size();) {
    size = line.size();
    trim(" ");
    std::ranges::for_each(kInvisibleCharacters, trim);
  }
  return std::string(line);
}

bool can_be_typed(const std::string& password) {
  return base::is_printable(password) &&
         std::ranges::none_of(kInvisibleCharacters, [&](std::string_view each) {
           return password.find(each) != std::string::npos;
         });
}

}  // namespace

Password parse_password(std::string_view bytes, const std::string& path) {
  const std::string line = first_line(as_utf8(bytes));
  const std::string visible = visible_part(line);
  const std::string saved = first_line(bytes);
  Password password;
  const auto accept = [&password](const std::string& form) {
    if (!form.empty() && form.size() <= kPasswordBytesMax) password.forms.push_back(form);
  };
  accept(visible);
  // In UTF-16, half a character can look like a line end. The bytes before it are no password.
  if (saved != visible && !line.empty() && as_utf8(saved) == line) accept(saved);
  if (password.forms.empty())
    throw base::CannotStart(fmt::format("the first line of {} must be a password of 1 to {} bytes",
                                        path, kPasswordBytesMax));
  if (visible.empty() || !can_be_typed(visible))
    password.warning = fmt::format(
        "the password in {} has invisible characters or is not UTF-8; clients must send the same "
        "bytes",
        path);
  else if (visible != line)
    password.warning = fmt::format(
        "the password in {} starts or ends with white space, which clients may omit", path);
  return password;
}

Password read_password(const std::string& path) {
  const disk::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  std::array<char, 4 * (kPasswordBytesMax + 2)> bytes{};  // also enough in UTF-32
  const ssize_t count = file ? ::read(file.number(), bytes.data(), bytes.size()) : -1;
  if (count < 0)
    throw base::CannotStart(
        fmt::format("cannot read password file {}: {}", path, std::strerror(errno)));
  return parse_password({bytes.data(), static_cast<std::size_t>(count)}, path);
}

std::string flat_file_name(const std::string& path) {
  std::string name;
  for (const char each : std::filesystem::path(path).lexically_normal().string()) {
    const auto byte = static_cast<unsigned char>(each);
    const bool plain = (byte < 0x80 && std::isalnum(byte) != 0) || each == '.' || each == '-';
    name += plain ? std::string(1, each) : fmt::format("_{:02x}", byte);
  }
  return name;
}

}  // namespace ovid::app
