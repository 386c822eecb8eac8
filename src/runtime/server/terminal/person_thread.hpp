#pragma once
// A thread for a person at the terminal, which may make a reader or a writer wait.

#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <thread>

#include <termios.h>

namespace ovid::app {

/// Used on the node's thread.
class PersonThread {
 public:
  void begin(std::function<void()> talk);
  /// Waits so long for its end, if it has begun. If the terminal takes nothing (Ctrl-S), the
  /// terminal gets back the state in which it was, and the process ends here. Call it before this
  /// object is destroyed.
  void end(std::chrono::milliseconds longest, int exit_status = 0);

 private:
  std::optional<termios> before_;  // the terminal's state
  std::promise<void> over_;
  std::thread thread_;
};

}  // namespace ovid::app
