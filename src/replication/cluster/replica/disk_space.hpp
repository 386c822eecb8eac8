#pragma once

// What a box knows of the space on its disk, and the reserve with which it claims some.

#include <cstdint>
#include <functional>

namespace ovid::cluster {

/// Empty functions stand for an unlimited disk.
struct DiskSpace {
  struct Reading {
    std::uint64_t free_bytes = 0;      ///< The bytes that any program may still write.
    std::uint64_t reserved_bytes = 0;  ///< The size of this box's reserve.
  };
  std::function<Reading()> read{};
  /// Takes effect later, and may fail. The store frees the reserve when it opens, and when a write
  /// finds the disk full.
  std::function<void(std::uint64_t bytes)> resize_reserve{};
};

}  // namespace ovid::cluster
