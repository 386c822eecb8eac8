#pragma once
// A running node opens the files of its log here, to survive a brief shortage of descriptors.

#include <cerrno>
#include <chrono>
#include <string>
#include <thread>

#include <fcntl.h>

#include "platform/disk/descriptor.hpp"

namespace ovid::disk {

/// This is openat(2), but fails with EMFILE only after ten seconds. libzmq accepts connections on
/// its own thread, so a burst of clients can hold every descriptor until the node's loop has
/// disconnected some.
inline Descriptor open_file(int directory, const std::string& name, int flags) {
  constexpr mode_t kMode = 0666;  // The umask applies.
  constexpr std::chrono::seconds kWaitMax{10};
  const auto deadline = std::chrono::steady_clock::now() + kWaitMax;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(1))) {
    const int file = openat(directory, name.c_str(), O_CLOEXEC | flags, kMode);
    if (file >= 0 || errno != EMFILE || std::chrono::steady_clock::now() > deadline)
      return Descriptor(file);
  }
}

}  // namespace ovid::disk
