#pragma once
// Carries what the node's thread has for a person to the person's thread.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <utility>

#include <sys/eventfd.h>

#include "core/base/cannot_start.hpp"
#include "platform/disk/descriptor.hpp"

namespace ovid::app {

/// Neither side waits for the other. If the person's terminal takes nothing, what does not fit is
/// lost and counted.
template <typename Letter>
class Mailbox {
 public:
  static constexpr std::size_t kCountMax = 10'000;
  static constexpr std::size_t kBytesMax = std::size_t{64} << 20;

  /// Throws CannotStart if there is no descriptor left.
  Mailbox() : descriptor_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    if (!descriptor_) throw base::CannotStart("cannot create an eventfd for the terminal");
  }

  /// `bytes`: of the texts in it.
  void push(Letter letter, std::size_t bytes) {
    {
      const std::lock_guard lock(mutex_);
      bytes_ += bytes;
      if (waiting_.lost > 0 || waiting_.letters.size() >= kCountMax || bytes_ > kBytesMax)
        ++waiting_.lost;
      else
        waiting_.letters.push_back(std::move(letter));
    }
    eventfd_write(descriptor(), 1);
  }
  /// No more will come.
  void close() {
    {
      const std::lock_guard lock(mutex_);
      waiting_.closed = true;
    }
    eventfd_write(descriptor(), 1);
  }

  struct Taken {
    std::deque<Letter> letters{};
    std::uint64_t lost = 0;  ///< after these
    bool closed = false;
  };
  /// All that is there; does not wait.
  Taken take() {
    const std::lock_guard lock(mutex_);
    const bool closed = waiting_.closed;
    eventfd_t count = 0;
    if (!closed) eventfd_read(descriptor(), &count);
    bytes_ = 0;
    return std::exchange(waiting_, Taken{.closed = closed});
  }
  /// Readable (POLLIN) when there is something to take, and for good once closed.
  int descriptor() const { return descriptor_.number(); }

 private:
  const disk::Descriptor descriptor_;
  std::mutex mutex_;  // for all that follows
  Taken waiting_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::app
