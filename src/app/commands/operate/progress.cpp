#include "app/commands/operate/progress.hpp"

#include <chrono>
#include <iostream>

#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::app {

base::Duration from_seconds(double seconds) {
  return std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(seconds));
}

bool is_interactive() {
  return isatty(STDIN_FILENO) != 0 && isatty(STDERR_FILENO) != 0;
}

bool confirms(const std::string& question) {
  print_error(question + " [y/N] ");
  std::string answer;
  if (!std::getline(std::cin, answer)) print_error("\n");
  return answer == "y" || answer == "Y" || answer == "yes";
}

void require_confirmation(const std::string& question) {
  if (!confirms(question))
    throw base::CannotStart("not confirmed, so nothing was changed; --yes skips the prompt");
}

void ProgressLog::operator()(const std::string& line) {
  if (line == last_ || net::now() < next_) return;
  print_error(base::on_one_line(line) + "\n");
  last_ = line;
  next_ = net::now() + std::chrono::seconds(1);
}

void ProgressLog::show_bytes(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  (*this)(format_progress(activity, done, total));
}

}  // namespace ovid::app
