#include "platform/os/files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/disk/descriptor.hpp"

namespace ovid::app {
namespace {

void append_code_point(std::string& text, std::uint32_t code) {
  if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) code = 0xfffd;
  base::write_utf8(std::back_inserter(text), code);
}

/// `width` is the size of a code unit in bytes.
std::string from_wide(std::string_view bytes, std::size_t width, bool big_endian) {
  const auto unit = [&](std::size_t at) {
    std::uint32_t value = 0;
    for (std::size_t i = 0; i < width && at + width <= bytes.size(); ++i)
      value = value << 8 | static_cast<unsigned char>(bytes[at + (big_endian ? i : width - 1 - i)]);
    return value;
  };
  std::string text;
  for (std::size_t at = 0; at + width <= bytes.size(); at += width) {
    std::uint32_t code = unit(at);
    if (code >> 10 == 0x36 && unit(at + width) >> 10 == 0x37) {  // a surrogate pair
      at += width;
      code = 0x10000 + ((code & 0x3ff) << 10 | (unit(at) & 0x3ff));
    }
    append_code_point(text, code);
  }
  if (bytes.size() % width != 0) append_code_point(text, 0xfffd);  // The file is cut short.
  return text;
}

std::string decode_unicode(std::string_view bytes) {
  using namespace std::string_view_literals;
  if (bytes.starts_with("\xef\xbb\xbf")) return std::string(bytes.substr(3));
  if (bytes.starts_with("\xff\xfe\0\0"sv)) return from_wide(bytes.substr(4), 4, false);
  if (bytes.starts_with("\0\0\xfe\xff"sv)) return from_wide(bytes.substr(4), 4, true);
  if (bytes.starts_with("\xff\xfe")) return from_wide(bytes.substr(2), 2, false);
  if (bytes.starts_with("\xfe\xff")) return from_wide(bytes.substr(2), 2, true);
  std::string zeros;  // without a mark, they show the encoding of text that starts in ASCII
  for (const char byte : bytes.substr(0, 4)) zeros += byte == '\0' ? '0' : 'x';
  if (zeros == "x0x0" || zeros == "0x0x") return from_wide(bytes, 2, zeros.front() == '0');
  if (zeros == "x000" || zeros == "000x") return from_wide(bytes, 4, zeros.front() == '0');
  return std::string(bytes);
}

}  // namespace

std::string read_file(const std::string& path, std::string& bytes, std::size_t bytes_max) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rb"),
                                                             std::fclose);
  if (!file) return std::strerror(errno);
  const auto too_large = [&] { return fmt::format("larger than {} MiB", bytes_max >> 20); };
  std::error_code no_size;  // A pipe has none.
  if (std::filesystem::file_size(path, no_size) > bytes_max && !no_size) return too_large();
  char chunk[1 << 16];
  while (const std::size_t size = std::fread(chunk, 1, sizeof chunk, file.get())) {
    bytes.append(chunk, size);
    if (bytes.size() > bytes_max) return too_large();
  }
  return std::ferror(file.get()) ? std::strerror(errno) : "";
}

void write_file(const std::string& path, std::string_view bytes) {
  std::ofstream file(path, std::ios::binary);
  file << bytes;
  file.close();
  if (!file)
    throw base::CannotStart(fmt::format("cannot write {}: {}", path, std::strerror(errno)));
}

std::string as_utf8(std::string_view bytes) {
  std::string text = decode_unicode(bytes);
  const auto is_lone_cr = [&](std::size_t at) { return text[at] == '\r' && text[at + 1] != '\n'; };
  std::ptrdiff_t lone_crs = 0;
  for (std::size_t at = 0; at < text.size(); ++at) lone_crs += is_lone_cr(at) ? 1 : 0;
  // Among lines that end in LF, a CR may be data, as in the text of a scenario's `line`.
  if (lone_crs <= std::ranges::count(text, '\n')) return text;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (is_lone_cr(at)) text[at] = '\n';
  return text;
}

void sync_parent(const std::string& path) {
  const std::filesystem::path entry = std::filesystem::absolute(path);
  const auto parent = (entry.has_filename() ? entry : entry.parent_path()).parent_path();
  const disk::Descriptor directory(open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // A directory may be writable but not readable, and some file systems cannot sync one.
  if (directory ? fsync(directory.number()) != 0 && errno != EINVAL : errno != EACCES)
    throw base::CannotStart(
        fmt::format("cannot sync {}: {}", parent.string(), std::strerror(errno)));
}

bool make_private_directory(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return false;
  const std::string parent = std::filesystem::path(path).parent_path();
  if (!parent.empty() && parent != path) make_private_directory(parent);
  const int error = mkdir(path.c_str(), S_IRWXU) == 0 ? 0 : errno;
  if (error != 0 && !std::filesystem::is_directory(path, ignored))
    throw base::CannotStart(
        fmt::format("cannot create the directory {}: {}", path, std::strerror(error)));
  sync_parent(path);
  return true;
}

}  // namespace ovid::app
