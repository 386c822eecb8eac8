#include "os/files.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <memory>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"

namespace ovid::app {

std::string read_file(const std::string& path, std::string& bytes, std::size_t bytes_max) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rb"),
                                                             std::fclose);
  if (!file) return std::strerror(errno);
  char chunk[1 << 16];
  while (const std::size_t size = std::fread(chunk, 1, sizeof chunk, file.get())) {
    bytes.append(chunk, size);
    if (bytes.size() > bytes_max) return fmt::format("larger than {} MiB", bytes_max >> 20);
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

}  // namespace ovid::app
