#include "runtime/server/terminal/person_thread.hpp"

#include <utility>

#include <unistd.h>

namespace ovid::app {

void PersonThread::begin(std::function<void()> talk) {
  if (termios now{}; tcgetattr(STDIN_FILENO, &now) == 0) before_ = now;
  thread_ = std::thread([this, talk = std::move(talk)] {
    talk();
    over_.set_value();
  });
}

void PersonThread::end(std::chrono::milliseconds longest, int exit_status) {
  if (!thread_.joinable()) return;
  if (over_.get_future().wait_for(longest) != std::future_status::ready) {
    if (before_) tcsetattr(STDIN_FILENO, TCSANOW, &*before_);
    _exit(exit_status);
  }
  thread_.join();
}

}  // namespace ovid::app
