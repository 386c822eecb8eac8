#pragma once

// Shows that a file may have changed, without reading it.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include <sys/stat.h>

namespace ovid::app {

struct FileStamp {
  std::uint64_t device = 0;
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::chrono::nanoseconds changed{};  ///< the ctime, which no program can set back

  /// The clock of a file system is coarse, so a file that has just changed may change again and
  /// keep its stamp.
  bool is_recent() const {
    return abs(std::chrono::system_clock::now().time_since_epoch() - changed) <
           std::chrono::milliseconds(20);
  }
  bool operator==(const FileStamp&) const = default;
};

/// Follows symbolic links. Returns nullopt unless the path leads to a regular file.
inline std::optional<FileStamp> stamp_of_file(const std::string& path) {
  struct stat status {};
  if (stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return std::nullopt;
  return FileStamp{status.st_dev, status.st_ino, static_cast<std::uint64_t>(status.st_size),
                   std::chrono::seconds(status.st_ctim.tv_sec) +
                       std::chrono::nanoseconds(status.st_ctim.tv_nsec)};
}

}  // namespace ovid::app
