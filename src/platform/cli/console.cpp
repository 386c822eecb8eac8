#include "platform/cli/console.hpp"

#include <array>
#include <cerrno>
#include <string_view>

#include <poll.h>
#include <unistd.h>

#include "core/base/shown.hpp"
#include "platform/os/journal.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t kConsoleReadBytes = std::size_t{64} << 10;

void write_all(std::string_view text) {
  while (!text.empty()) {
    const ssize_t count = write(STDOUT_FILENO, text.data(), text.size());
    if (count > 0) text.remove_prefix(static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR && errno != EAGAIN) return;  // nobody reads it any more
  }
}

}  // namespace

void Console::discard(const std::string& why) {
  lost_piped_input_ = isatty(STDIN_FILENO) == 0;
  print(why);
}

bool Console::wait_for_input() {
  return wait(STDIN_FILENO, Clock::time_point::max());
}

/// poll(2) ignores an input of -1.
bool Console::wait(int input, Clock::time_point end) {
  for (;;) {
    std::array<pollfd, 2> items{{{input, POLLIN, 0}, {news_, POLLIN, 0}}};
    int timeout = -1;
    if (end != Clock::time_point::max()) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - Clock::now());
      if (left.count() <= 0) return false;
      timeout = static_cast<int>(left.count());
    }
    if (poll(items.data(), items.size(), timeout) < 0) continue;
    if (items[1].revents != 0 && !on_news_()) return false;
    if (items[0].revents != 0) return true;
    if (input < 0 && items[1].revents != 0) return true;
  }
}

std::optional<std::string> PlainConsole::read_line() {
  while (lines_.empty() && !ended_) {
    if (!wait_for_input()) return std::nullopt;
    std::string piece(kConsoleReadBytes, '\0');
    const ssize_t count = read(STDIN_FILENO, piece.data(), piece.size());
    if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    ended_ = count <= 0;
    // A last line may lack its end.
    splitter_.feed(
        ended_ ? "\n" : std::string_view(piece.data(), static_cast<std::size_t>(count)),
        [this](std::string_view line) {
          if (!line.empty()) lines_.emplace_back(line);
          return true;
        },
        [this] { discard("skipped a line longer than 1 MiB\n"); });
  }
  if (lines_.empty()) return std::nullopt;
  std::string line = std::move(lines_.front());
  lines_.pop_front();
  return line;
}

void PlainConsole::print(const std::string& text) {
  if (is_journal(STDOUT_FILENO)) return write_all(journal_lines(base::Severity::Info, text));
  write_all(isatty(STDOUT_FILENO) != 0 ? base::printable_lines(text) : text);
}

}  // namespace ovid::app
