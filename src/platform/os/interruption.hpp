#pragma once

#include <csignal>

namespace ovid::app {

/// Holds back SIGINT while it lives.
class Interruption {
 public:
  Interruption() {
    sigemptyset(&held_);
    sigaddset(&held_, SIGINT);
    pthread_sigmask(SIG_BLOCK, &held_, &before_);
  }
  ~Interruption() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  Interruption(const Interruption&) = delete;

  bool happened() {
    const timespec no_wait{};
    return happened_ |= sigtimedwait(&held_, nullptr, &no_wait) == SIGINT;
  }

 private:
  sigset_t held_{};
  sigset_t before_{};
  bool happened_ = false;
};

}  // namespace ovid::app
