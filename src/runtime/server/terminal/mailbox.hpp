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

  /// `bytes`: of the texts in it. A `reserved` letter is never lost and does not count towards the
  /// limits, so the caller must bound the number of such letters.
  void push(Letter letter, std::size_t bytes, bool reserved = false) {
    {
      const std::lock_guard lock(mutex_);
      const bool signalled = !waiting_.letters.empty();
      if (!reserved && (++count_ > kCountMax || (bytes_ += bytes) > kBytesMax))
        ++waiting_.lost;
      else
        waiting_.letters.push_back(std::move(letter));
      if (signalled) return;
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
    count_ = bytes_ = 0;
    return std::exchange(waiting_, Taken{.closed = closed});
  }
  /// Readable (POLLIN) when there is something to take, and for good once closed.
  int descriptor() const { return descriptor_.number(); }

 private:
  const disk::Descriptor descriptor_;
  std::mutex mutex_;  // for all that follows
  Taken waiting_;
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::app
