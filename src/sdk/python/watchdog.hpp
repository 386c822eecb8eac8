#pragma once

// Names a handler that blocks. Its thread needs no GIL for that, so it also notices a handler that
// is stuck in an extension module.

#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "sdk/python/reference.hpp"

namespace ovid::python {

class Watchdog {
 public:
  /// Lives while a handler runs, and borrows the names.
  class Watch {
   public:
    Watch(Watchdog& watchdog, const std::string& agent, const char* handler);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

   private:
    Watchdog& watchdog_;
  };

  Watchdog() = default;
  ~Watchdog() { stop(); }
  /// Permanent. Call it without the GIL.
  void stop();
  /// For simulations, before the first step: instead of logging a slow handler, waits longer and
  /// then passes the problem to this function, which ends the process.
  void give_up_with(Reference report) { report_ = std::move(report); }

 private:
  void run();
  [[noreturn]] void give_up(const std::string& problem) const;

  Reference report_;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopped_ = false;
  const std::string* agent_ = nullptr;  // null between steps
  const char* handler_ = nullptr;
  int ticks_ = 0;       // of this step; counted, so that a suspended process accuses nobody
  std::thread thread_;  // starts with the first step, and inherits the signal mask of the box
};

}  // namespace ovid::python
